/**
 * Fetches the configuration of a starting peer server from the enterprise servers in its profile. If none responds,
 * the saved one is used.
 */
import { fetchConfiguration } from '../../admin/index.ts';
import { errorText, type LogLine } from '../../base/index.ts';
import {
  enterpriseIn,
  validateProfile,
  isFatalIssue,
  cacheConfiguration,
  readCachedConfiguration,
  InvalidProfileError,
  type ProfileRequest,
} from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';

/** Returns lines to log once the log is open. Loading the profile afterwards uses the new configuration. */
export async function loadEnterpriseConfiguration(request: ProfileRequest): Promise<readonly LogLine[]> {
  const enterprise = await enterpriseIn(request);
  if (enterprise === null) return [];
  const { server } = request;
  const failures: string[] = [];
  for (const url of enterprise.urls) {
    try {
      const files = await fetchConfiguration(url, enterprise.secret, {
        pair: enterprise.pair,
        server,
      });
      const { issues } = await validateProfile({ ...request, configuration: files });
      if (issues.some(isFatalIssue))
        throw new Error(`its configuration has errors:\n${new InvalidProfileError(issues).message}`);
      await cacheConfiguration(enterprise, files);
      return [{ level: 'info', text: `Using the configuration from ${url}` }];
    } catch (error) {
      failures.push(`${url}: ${errorText(error)}`);
    }
  }
  const why = failures.join('; ');
  if ((await readCachedConfiguration(enterprise, server)).length === 0)
    throw new CliError('LS_CLI_CONFIGURATION', cliErrors.LS_CLI_CONFIGURATION(why), exitCode('profile'));
  return [
    {
      level: 'warn',
      code: 'LS_CLI_CONFIGURATION_KEPT',
      text: cliErrors.LS_CLI_CONFIGURATION_KEPT(why),
    },
  ];
}
