/** The types of the servers' responses. */
import type { Answer } from '../admin/index.ts';
import type { Orders } from '../server/index.ts';

export type AnswerTo<K extends keyof Orders> = Answer<Orders[K]['answers']>;
