/** Puts each fact that is a problem into words. */
import { backlogWording } from './backlog-report.ts';
import { branchWording } from './branch-report.ts';
import { limitWording } from './limit-problem.ts';
import { alarmWording, memoryWording } from './memory-problem.ts';
import { countText, dateText, otherServer, PROBLEM_CAUSES } from '../../base/index.ts';
import { messageWording } from './message-problems.ts';
import { rivalObstacle } from './obstacle.ts';
import { PAIR_SUBJECT, type PairFact, type ProblemFact, type ServerFact, type Wording } from './problem.ts';
import { profileWording } from './profile-report.ts';
import { throttlingText } from './replication-text.ts';
import { lossWording } from './salvage-report.ts';
import { sessionQueueWording } from './session-queues.ts';
import { frequentRepairsText } from './store-report.ts';
import { upgradeWording } from './upgrade-report.ts';

export const RENEW_CERTIFICATE =
  'renew the certificate on that machine (with lockstep certificates, if lockstep init created it), then run lockstep reload there';

const FLOWS: Readonly<Partial<Record<PairFact['cause'], string>>> = {
  diskFull: 'Publishers are refused or must wait, because a disk is full.',
  unreachable: "Some or all clients can't reach the active server.",
  notCommitting: 'Publishers are waiting for their acknowledgements.',
};

export function wordingOf(fact: ProblemFact): Wording {
  if ('server' in fact) {
    const wording = serverWording(fact);
    return { ...wording, subject: `${wording.subject} on the ${fact.server}` };
  }
  switch (fact.cause) {
    case 'down':
    case 'noAnswer':
    case 'alone':
    case 'atRisk':
    case 'catchingUp': {
      const { cause, why, todo, since } = fact;
      return { subject: PAIR_SUBJECT, text: `${PROBLEM_CAUSES[cause].label}: ${why}`, todo, since };
    }
    case 'diskFull':
    case 'unreachable':
    case 'notCommitting':
    case 'unmetNeed': {
      const { cause, of, why, remedy, isExplained } = fact;
      const text = isExplained ? '' : `also, on the ${of}: ${why}`;
      return { subject: PAIR_SUBJECT, text, todo: remedy, flow: FLOWS[cause] ?? '' };
    }
    case 'missingMessages':
    case 'lostMessages':
      return lossWording(fact);
    case 'secretUnsafe':
    case 'twoSecrets':
    case 'profileError':
    case 'profileEdited':
    case 'profilesDiffer':
    case 'restartNeeded':
      return profileWording(fact);
    case 'memoryAlarm':
    case 'memoryDisconnects':
      return alarmWording(fact);
    case 'memoryFull':
    case 'memoryScarce':
      return memoryWording(fact);
    case 'limitReached':
    case 'limitNear':
      return limitWording(fact);
    case 'upgradeUnfinished':
      return upgradeWording(fact);
    case 'oldBranch':
      return branchWording(fact);
    case 'backlogFull':
    case 'backlogGrowing':
      return backlogWording(fact);
    case 'sessionQueueLong':
    case 'sessionQueueFull':
      return sessionQueueWording(fact);
    case 'listenerMissing':
      return {
        subject: 'Listeners',
        text: `the ${fact.standby} has no listener ${fact.listener}, so its clients can't fail over`,
        todo: `upgrade the ${fact.standby}, and turn on that listener`,
      };
    case 'serviceNowhere': {
      const { name, since } = fact;
      const why = fact.why === '' ? '' : `: ${fact.why}`;
      return {
        ...{ subject: `Service ${name}`, name, since, command: 'lockstep service list' },
        text: `it should be running, but runs nowhere${why}`,
        todo: 'fix the cause. The service then starts automatically',
        detail: `Service ${name} runs nowhere${why}.`,
      };
    }
    default:
      return messageWording(fact);
  }
}

function serverWording(fact: ServerFact): Wording {
  const { server } = fact;
  const other = otherServer(server);
  switch (fact.cause) {
    case 'rivalPeer': {
      const { why, todo } = rivalObstacle(other, fact.addresses);
      return {
        subject: 'Connections',
        text: why,
        todo,
        detail: `The ${server} reports that ${why}.`,
        command: 'lockstep',
      };
    }
    case 'slowLine': {
      const throttling = throttlingText(fact.replication) ?? '';
      return {
        subject: 'Backchannel',
        text: `producers are ${throttling}`,
        todo: 'use a faster line for this load',
        detail: `Producers are ${throttling}. This load needs a faster line.`,
        command: 'lockstep doctor',
      };
    }
    case 'slowDisk':
      return {
        subject: 'Disk',
        text: `The disk of the ${server} is slow: a write to the store takes ${countText(fact.writeMs)} ms.`,
        todo: 'check that disk, its I/O limits and what else uses it, or replace it',
        command: 'lockstep doctor',
      };
    case 'frequentRepairs': {
      const text = frequentRepairsText(server, fact.repairs, fact.now) ?? '';
      return { subject: 'Disk', text, todo: `replace the disk of the ${server}` };
    }
    case 'certificateExpired':
    case 'certificateExpires': {
      const verb = fact.cause === 'certificateExpired' ? 'expired' : 'expires';
      const text = `The certificate ${fact.file} of the ${server} ${verb} on ${dateText(fact.until)}.`;
      return { subject: 'Certificate', text, addition: '', todo: RENEW_CERTIFICATE };
    }
    case 'certificateChanged':
      return {
        subject: 'Certificate',
        text: `${fact.file} on the ${server} ${fact.why}. The server still uses what it has loaded.`,
        todo: `check that file, then run lockstep reload on the ${server}`,
      };
    case 'ldapDown':
    case 'ldapLate':
    case 'ldapDegraded':
      return {
        subject: 'Directory',
        text: `LDAP is ${fact.cause === 'ldapDown' ? 'down' : 'degraded'} for the ${server}: ${fact.why}.`,
        todo:
          fact.cause === 'ldapLate'
            ? 'make the LDAP servers or the search for groups faster, or raise ldap.recheckWithin'
            : 'check the LDAP servers, and the network to them',
        command: 'lockstep doctor',
      };
    case 'registryDown':
      return {
        subject: 'Service registry',
        text: `it can't be used: ${fact.why}`,
        todo: 'check the registry, its locks and open transactions, and the network to it',
        detail: `The ${server} can't use the service registry: ${fact.why}.`,
        command: 'lockstep service list',
      };
    default:
      return programWording(fact);
  }
}

function programWording(fact: Extract<ServerFact, Readonly<{ name: string }>>): Wording {
  const { server, name, why } = fact;
  const ofService = (what: string, todo: string, since?: number): Wording => ({
    ...{ subject: `Service ${name}`, name, since, todo, command: 'lockstep service list' },
    text: `it ${what}: ${why}`,
    detail: `Service ${name} ${what} on the ${server}: ${why}.`,
  });
  switch (fact.cause) {
    case 'serviceStuck':
      return ofService("can't be stopped", 'end its processes on that machine', fact.since);
    case 'serviceFailed':
      return ofService('failed', 'fix the cause, then start the service', fact.since);
    case 'serviceUnready':
      return ofService('would fail after a takeover', `install what it needs on the ${server}`);
    case 'triggerUnready':
      return {
        subject: `Trigger ${name}`,
        text: `it would fail after a takeover: ${why}`,
        todo: 'check its files and programs on that machine, and the network from there',
        detail: `The ${server} could not send the alerts of trigger ${name}: ${why}.`,
      };
    case 'folderBlocked':
      return ofService("can't process its files", 'fix the cause. The service then continues automatically');
    case 'addressMissing':
    case 'addressFailed':
    case 'addressUnannounced':
      return {
        ...{ subject: `Address ${name}`, name, text: why, command: 'lockstep doctor' },
        todo: "check that machine's network and permissions",
        detail: `Address ${name} on the ${server}: ${why}.`,
        flow: `Clients that use ${name} may not reach the active server.`,
      };
    case 'repositoryStopped':
      return {
        ...{ subject: `Repository ${name}`, name, text: `it ${why}`, command: 'lockstep repository list' },
        todo: 'fix the cause, then resume the repository',
        detail: `Repository ${name} on the ${server} ${why}.`,
      };
    case 'forwardUnreachable':
      return {
        ...{ subject: `Forward ${name}`, name, command: 'lockstep forward list' },
        text: `The ${server} could not take over forward ${name}: ${why}.`,
        todo: 'check its files on that machine, and the connection from there to the other system',
      };
    case 'checkFailed':
      return {
        subject: `Check of ${name}`,
        text: `A bug keeps the ${server} from checking its ${name}: ${why}.`,
        todo: 'report this bug. Until it is fixed, problems and alerts on that subject may be missing',
      };
    case 'alertUnsent':
      return {
        subject: `Trigger ${name}`,
        text: `its alert can't be sent: ${why}`,
        todo: 'check its recipient, and the settings for it on that server',
        detail: `The ${server} can't send an alert of trigger ${name}: ${why}.`,
        command: 'lockstep trigger list',
      };
  }
}
