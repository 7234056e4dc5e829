/** Prints the SQL for the tables of the service registry, for sites where a server may not create them. */
import { Argument, type Command } from 'commander';
import { DATABASE_KINDS, registrySchemaSql, type DatabaseKind } from '../io/registry/index.ts';
import { homeDirectory, loadProfile } from '../../../profile/index.ts';
import { memberFile, profileFile, withProfiles, type TargetOptions } from '../../../cli/target-options.ts';

export function addRegistryCommand(program: Command): void {
  withProfiles(
    program
      .command('registry')
      .description('manage the database that records which server has which service')
      .command('sql')
      .description('print the SQL statements that create its tables')
      .addArgument(
        new Argument('[database]', 'kind of database; default: from the profile, otherwise postgres').choices(
          DATABASE_KINDS,
        ),
      ),
  ).action(
    async (database: DatabaseKind | undefined, options: TargetOptions) =>
      void process.stdout.write(registrySchemaSql(database ?? (await kindIn(options)))),
  );
}

async function kindIn(options: TargetOptions): Promise<DatabaseKind> {
  const { LOCKSTEP_SERVER: own } = process.env;
  const server = own === 'secondary' ? own : 'primary';
  const file = own === 'member' ? memberFile(options.profile) : profileFile(server, options);
  try {
    const home = homeDirectory(process.env);
    const { registry } = await loadProfile({ file, server, home, sets: [], purpose: 'look' });
    return registry.kind === 'pair' ? 'postgres' : registry.kind;
  } catch {
    // Database administrators often have no permission to read the profile.
    console.error(`-- can't read ${file}, so these are the tables for postgres`);
    return 'postgres';
  }
}
