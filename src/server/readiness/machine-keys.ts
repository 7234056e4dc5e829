/**
 * The keys of a profile that name a file, an interface, an address, a host or a program, and how a standby shows that
 * each would work. A test fails for a key that is neither here nor among its reasons.
 * Source: docs/operate/status.md.
 */
import { errorText } from '../../base/index.ts';
import type { Need } from '../../core/pair/index.ts';
import type { ProblemCause } from '../../core/verdict/index.ts';
import { valueAt, type Profile } from '../../profile/index.ts';
import type { Subject } from '../../reports/index.ts';
import * as probe from './probes.ts';

/**
 * `local`, the default: it checks this machine. `compared`: the active server runs it too, so that the results can be
 * compared. `remote`: it connects to another system, so it runs rarely.
 */
type ProbeKind = 'local' | 'compared' | 'remote';

/**
 * `needs`: these health checks cover it, so a failure makes the pair AT RISK. `cause`: the standby uses it all the
 * time, and a failure is this problem. `probe`: the standby tries it, and a failure is a problem of its forward,
 * trigger or service.
 */
type Row = Readonly<{
  needs?: readonly Need[];
  cause?: ProblemCause;
  probe?: probe.ProbeFunction;
  kind?: ProbeKind;
}>;

const SERVER_CERTIFICATE: Row = { needs: ['certificates', 'listeners'], cause: 'certificateChanged' };
const LISTENER_HOST: Row = { needs: ['ports', 'addresses', 'listeners'] };

/** `*` stands for any name. */
export const MACHINE_KEYS: Readonly<Record<string, Row>> = {
  'lock.at': { needs: ['share'] },
  'lock.file': { needs: ['share', 'lock'] },
  'gateway.host': { needs: ['gateway'] },
  'store.path': { needs: ['disk', 'room'] },
  'peer.host': { cause: 'alone' },
  'backchannel.host': { cause: 'alone' },
  'peer.clientHost': { needs: ['cable', 'listeners'] },
  'clientNetwork.host': { needs: ['clients'] },
  'addresses.*.address': { needs: ['addresses'] },
  'addresses.*.interface': { needs: ['addresses', 'cable', 'networks'] },

  'listeners.*.host': LISTENER_HOST,
  'listeners.more.*.host': LISTENER_HOST,
  'listeners.more.*.certificateFile': SERVER_CERTIFICATE,
  'listeners.more.*.keyFile': SERVER_CERTIFICATE,
  'listeners.more.*.clientCaFile': SERVER_CERTIFICATE,
  'tls.certificateFile': SERVER_CERTIFICATE,
  'tls.keyFile': SERVER_CERTIFICATE,
  'tls.sniDirectory': SERVER_CERTIFICATE,
  'tls.clientCaFile': SERVER_CERTIFICATE,

  'ldap.servers': { needs: ['ldap'] },
  'ldap.caFile': { needs: ['ldap'] },
  'ldap.passwordFile': { needs: ['ldap'], probe: probe.password, kind: 'compared' },

  'forwards.*.to': { probe: probe.forwardDestinations, kind: 'remote' },
  'forwards.*.passwordFile': { probe: probe.forwardPassword, kind: 'compared' },
  'forwards.*.certificateFile': { probe: probe.forwardCertificate },
  'forwards.*.keyFile': { probe: probe.pem },
  'forwards.*.caFile': { probe: probe.forwardAuthorities, kind: 'compared' },
  'forwards.*.http.headersFile': { probe: probe.forwardHeaders, kind: 'compared' },

  'mail.host': { probe: probe.mailServer, kind: 'remote' },
  'mail.passwordFile': { probe: probe.mailPassword, kind: 'compared' },
  'mail.caFile': { probe: probe.authorities },
  'triggers.*.script': { probe: probe.program },
  'triggers.*.webhook.url': { probe: probe.webhook, kind: 'remote' },
  'triggers.*.webhook.caFile': { probe: probe.authorities },

  'services.*.command': { probe: probe.program },
  'services.*.up': { probe: probe.program },
  'services.*.down': { probe: probe.program },
  'services.*.check': { probe: probe.program },
  'services.*.folder': { probe: probe.folder },
  'services.*.user': { probe: probe.user },
  'registry.url': { cause: 'registryDown' },
  'registry.passwordFile': { cause: 'registryDown' },
  'registry.caFile': { cause: 'registryDown' },
  'repositories.*.path': { cause: 'repositoryStopped' },
};

/** The probe of one value in a profile. `subjects`: what fails with it. */
export type Probe = Readonly<{
  key: string;
  subjects: readonly Subject[];
  kind: ProbeKind;
  run: () => ReturnType<probe.ProbeFunction>;
}>;

export type ProbeResult = probe.Found | Readonly<{ why: string }>;

const AREAS: Readonly<Record<string, Subject['area']>> = {
  forwards: 'forward',
  triggers: 'trigger',
  services: 'service',
};

/** Returns the probes of all keys that have a value. */
export function probesOf(profile: Profile): Probe[] {
  return Object.entries(MACHINE_KEYS).flatMap(([pattern, { probe: run, kind = 'local' }]) => {
    const [section = ''] = pattern.split('.');
    const names = pattern.includes('*') ? Object.keys(valueAt(profile, [section]) ?? {}) : [''];
    return names.flatMap((name) => {
      if (section === 'forwards' && profile.forwards[name]?.enabled === false) return [];
      const path = pattern.split('.').map((part) => (part === '*' ? name : part));
      const [value = ''] = [valueAt(profile, path)].flat();
      const subjects = subjectsOf(profile, section, name);
      if (run === undefined || value === '' || (section === 'mail' && subjects.length === 0)) return [];
      const request = { profile, section, name, value: String(value) };
      return [{ key: path.join('.'), subjects, kind, run: () => run(request) }];
    });
  });
}

function subjectsOf({ triggers }: Profile, section: string, name: string): Subject[] {
  const area = AREAS[section];
  if (section !== 'mail') return area === undefined ? [] : [{ area, name }];
  return Object.entries(triggers)
    .filter(([, { email }]) => email.to.length > 0)
    .map(([trigger]) => ({ area: 'trigger', name: trigger }));
}

/** Never rejects. */
export async function runProbe({ key, run }: Probe): Promise<ProbeResult> {
  try {
    return (await run()) ?? { content: '' };
  } catch (failure) {
    return { why: `${key}: ${errorText(failure)}` };
  }
}
