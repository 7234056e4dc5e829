/** Names the files that hold the profiles. */
import type { JSX } from 'preact';
import type { ServerName } from '../../../base/index.ts';
import { FactList } from '../../components/index.ts';
import { profiles } from './edits.ts';

export const ProfileFiles = ({ servers }: Readonly<{ servers: readonly ServerName[] }>): JSX.Element => (
  <FactList rows={servers.map((server) => [server, profiles.value[server]?.file ?? null])} />
);
