/**
 * Fetches the configuration of a starting peer server from the enterprise servers in its profile. If none responds,
 * the saved one is used.
 */
import { askConfiguration } from '../../admin/index.ts';
import { errorText, type LogLine } from '../../base/index.ts';
import {
  enterpriseIn,
  examined,
  isRefused,
  keepConfiguration,
  keptConfiguration,
  ProfileRefused,
  type ProfileRequest,
} from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliFault, cliFaults } from '../faults.ts';

/** Returns lines to log once the log is open. Loading the profile afterwards uses the new configuration. */
export async function takeConfiguration(request: ProfileRequest): Promise<readonly LogLine[]> {
  const enterprise = await enterpriseIn(request);
  if (enterprise === null) return [];
  const { server } = request;
  const refusals: string[] = [];
  for (const url of enterprise.urls) {
    try {
      const { files, isEncrypted } = await askConfiguration(url, enterprise.secret, {
        pair: enterprise.pair,
        server,
      });
      const { faults } = await examined({ ...request, configuration: files });
      if (faults.some(isRefused))
        throw new Error(`its configuration has errors:\n${new ProfileRefused(faults).message}`);
      await keepConfiguration(enterprise, files);
      const source: LogLine = { level: 'info', text: `Using the configuration from ${url}` };
      if (isEncrypted) return [source];
      const text = cliFaults.LS_CLI_CONFIGURATION_PLAIN(url);
      return [source, { level: 'warn', code: 'LS_CLI_CONFIGURATION_PLAIN', text }];
    } catch (error) {
      refusals.push(`${url}: ${errorText(error)}`);
    }
  }
  const why = refusals.join('; ');
  if ((await keptConfiguration(enterprise, server)).length === 0)
    throw new CliFault('LS_CLI_CONFIGURATION', cliFaults.LS_CLI_CONFIGURATION(why), exitCode('profile'));
  return [
    {
      level: 'warn',
      code: 'LS_CLI_CONFIGURATION_KEPT',
      text: cliFaults.LS_CLI_CONFIGURATION_KEPT(why),
    },
  ];
}
