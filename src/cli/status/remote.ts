/** Connects to the admin ports of a remote pair without a profile, usually from a monitoring machine. */
import { AdminClient } from '../../admin/index.ts';
import { readTokenFile, authoritiesIn } from '../../io/credentials/index.ts';
import { addressesIn } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { currentOperator, type ServerClient } from '../target-options.ts';

export type RemoteOptions = Readonly<{ servers?: string; tokenFile?: string; caFile?: string }>;

/** Returns null if no addresses are given, so the profile has them. */
export function remoteClients({
  servers,
  tokenFile: file,
  caFile = '',
}: RemoteOptions): Readonly<{ own: ServerClient; peer: ServerClient }> | null {
  if (servers === undefined && file === undefined && caFile === '') return null;
  const [own, peer, ...more] = (servers ?? '').split(/[\s,]+/).map((address) => {
    const isPlain = address.startsWith('http://');
    const [hostPort] = addressesIn(isPlain ? address.slice('http://'.length) : address);
    return hostPort === undefined || file === undefined
      ? undefined
      : new AdminClient({
          ...hostPort,
          secret: '',
          by: currentOperator(),
          login: async () => ({
            token: await readTokenFile(file),
            ca: isPlain ? null : await authoritiesIn(caFile),
          }),
        });
  });
  if (own === undefined || peer === undefined || more.length > 0)
    throw new CliError('LS_CLI_AFAR', cliErrors.LS_CLI_AFAR(), exitCode('usage'));
  return { own, peer };
}
