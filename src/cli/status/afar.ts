/** Connects to the admin ports of a remote pair without a profile, usually from a monitoring machine. */
import { AdminClient } from '../../admin/index.ts';
import { tokenFile, authoritiesIn } from '../../io/credentials/index.ts';
import { addressesIn } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliFault, cliFaults } from '../faults.ts';
import { whoTypes, type ServerClient } from '../target.ts';

export type AfarOptions = Readonly<{ servers?: string; tokenFile?: string; caFile?: string }>;

/** Returns null if no addresses are given, so the profile has them. */
export function serversAfar({
  servers,
  tokenFile: file,
  caFile = '',
}: AfarOptions): Readonly<{ own: ServerClient; peer: ServerClient }> | null {
  if (servers === undefined && file === undefined && caFile === '') return null;
  const [own, peer, ...more] = (servers ?? '').split(/[\s,]+/).map((address) => {
    const isPlain = address.startsWith('http://');
    const [place] = addressesIn(isPlain ? address.slice('http://'.length) : address);
    return place === undefined || file === undefined
      ? undefined
      : new AdminClient({
          ...place,
          secret: '',
          by: whoTypes(),
          login: async () => ({
            token: await tokenFile(file),
            ca: isPlain ? null : await authoritiesIn(caFile),
          }),
        });
  });
  if (own === undefined || peer === undefined || more.length > 0)
    throw new CliFault('LS_CLI_AFAR', cliFaults.LS_CLI_AFAR(), exitCode('usage'));
  return { own, peer };
}
