/** The types of the servers' responses. */
import type { ApiResponseBody } from '../admin/index.ts';
import type { Endpoints } from '../server/index.ts';

export type ResponseTo<K extends keyof Endpoints> = ApiResponseBody<Endpoints[K]['responseSchema']>;
