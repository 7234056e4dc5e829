/**
 * Released programs and their profiles name pages of the manual. If such a page is merged into another one, its
 * path keeps a link to the new place. scripts/docs.ts writes these links.
 */
import { posix } from 'node:path';

/** The earlier path and the present one, both below docs/. */
export const MOVED_PAGES: Readonly<Record<string, string>> = {
  'ALARMS.md': 'operate/alerts.md',
  'ARCHITECTURE.md': 'internals/architecture.md',
  'CONTAINERS.md': 'setup/containers.md',
  'DOCTOR.md': 'operate/doctor.md',
  'ENTERPRISE.md': 'setup/several-pairs.md#enterprise-servers',
  'ERRORS.md': 'reference/errors.md',
  'FORWARDING.md': 'features/forwards.md',
  'OPERATING.md': 'README.md',
  'OPTIONS.md': 'reference/options.md',
  'PAIRS.md': 'setup/several-pairs.md',
  'PERFORMANCE.md': 'reference/performance.md',
  'PROOF.md': 'internals/guarantees.md',
  'REPOSITORIES.md': 'features/repositories.md',
  'SERVICES.md': 'features/services.md',
  'SETUP.md': 'setup/share.md',
  'VERSIONS.md': 'operate/upgrade.md#what-stays-compatible',
  'WITNESS.md': 'setup/witness.md',
  'clients/load-balancers.md': 'clients/listeners.md#load-balancers',
  'features/floating-addresses.md': 'clients/listeners.md#floating-ip-addresses',
  'features/members.md': 'features/services.md#members',
  'operate/line.md': 'operate/recovery.md#the-line-between-the-servers',
  'operate/problems.md': 'operate/status.md#open-problems',
  'operate/timeouts.md': 'operate/doctor.md#timeouts',
  'operate/witness.md': 'operate/replace.md#look-after-the-witness',
  'reference/access.md': 'clients/access.md',
  'reference/alerts.md': 'operate/alerts.md',
  'reference/amqp-forwards.md': 'features/queue-forwards.md',
  'reference/export.md': 'operate/queues.md#format-of-an-export',
  'reference/move.md': 'setup/from-activemq.md#the-mover-in-detail',
  'reference/status.md': 'operate/status.md',
  'reference/versions.md': 'operate/upgrade.md#what-stays-compatible',
  'setup/enterprise.md': 'setup/several-pairs.md#enterprise-servers',
  'setup/two-machines.md': 'setup/share.md#two-machines-without-init',
};

/** Returns the text for each earlier path, by its path in the project. */
export const movedPages = (): Map<string, string> =>
  new Map(
    Object.entries(MOVED_PAGES).map(([from, to]) => [
      `docs/${from}`,
      `This page has moved to [docs/${to}](${posix.relative(posix.dirname(from), to)}).\n`,
    ]),
  );
