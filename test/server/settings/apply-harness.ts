/** Two servers without processes that apply changes of their profiles. Their files are real, and their backchannel is not. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../../src/base/index.ts';
import type { PairSecrets } from '../../../src/io/tls-port/index.ts';
import type { RpcHandler } from '../../../src/ports/index.ts';
import {
  hashOf,
  loadProfile,
  RunningProfile,
  secretFaults,
  type Profile,
  type ProfileRequest,
} from '../../../src/profile/index.ts';
import { applyEndpoint } from '../../../src/server/api/apply.ts';
import type { PairEdit } from '../../../src/server/settings/edit-pair.ts';
import type { ApplyRequest } from '../../../src/server/settings/apply-pair.ts';
import {
  openSettings,
  type OpenSettings,
  type SettingsDeps,
} from '../../../src/server/settings/open-settings.ts';
import { ProfileFile } from '../../../src/server/settings/profile-file.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

type Flags = Pick<ApplyRequest, 'isAlone' | 'overwrites'>;
type Server = {
  readonly id: string;
  readonly running: RunningProfile;
  readonly file: ProfileFile;
  readonly handlers: Map<string, RpcHandler>;
  readonly timers: (() => void)[];
  settings: OpenSettings;
};

export const SECRET = 'a-secret-of-the-tests-0123456789';

const textOf = (server: ServerName): string => `# The ${server}.
server: ${server}
pair: { name: plant, secret: ${SECRET} }
peer: { host: 127.0.0.1 }
lock: { kind: witness, at: 127.0.0.1 }
store: { path: store }
`;

export class ApplyHarness {
  readonly #directory: string;
  readonly #isOneMachine: boolean;
  readonly #servers: Partial<Record<ServerName, Server>> = {};
  #count = 0;
  active: ServerName = 'primary';
  readonly sets: Record<ServerName, string[]> = { primary: [], secondary: [] };
  /** The secrets whose keys the witness accepts. */
  witness: PairSecrets = { secret: SECRET, otherSecret: '' };
  readonly events: string[] = [];
  /** What each server's store has about earlier settings. */
  readonly histories: Record<ServerName, string> = { primary: '', secondary: '' };
  /** Called between the steps of an apply. */
  onStep: (step: string) => void | Promise<void> = () => undefined;

  private constructor(directory: string, isOneMachine: boolean) {
    this.#directory = directory;
    this.#isOneMachine = isOneMachine;
  }

  /** `more`: further lines of each profile. Each machine has both profiles, as after `lockstep init`. */
  static async start(
    more: string | ((server: ServerName) => string) = '',
    isOneMachine = false,
  ): Promise<ApplyHarness> {
    const pair = new ApplyHarness(await scratchDirectory('apply'), isOneMachine);
    for (const machine of SERVERS)
      for (const server of SERVERS) {
        const path = pair.path(server, machine);
        await mkdir(dirname(path), { recursive: true });
        await writeFile(path, textOf(server) + (typeof more === 'string' ? more : more(server)));
      }
    await pair.restart(...SERVERS);
    return pair;
  }

  home = (machine: ServerName): string => join(this.#directory, this.#isOneMachine ? 'both' : machine);
  path = (server: ServerName, machine = server): string => join(this.home(machine), server, 'peer.yaml');
  text = (server: ServerName, machine = server): Promise<string> =>
    readFile(this.path(server, machine), 'utf8');
  profile = (server: ServerName): Profile => this.server(server).running.current;
  report = (server: ServerName) => this.server(server).settings.report();
  kill = (server: ServerName): void => void Reflect.deleteProperty(this.#servers, server);

  server(name: ServerName): Server {
    const server = this.#servers[name];
    if (server === undefined) throw new Error(`the ${name} is not running`);
    return server;
  }

  /** Replaces `old` in the server's own file, or adds the lines at its end. */
  async edit(server: ServerName, lines: string, old?: string): Promise<void> {
    const text = await this.text(server);
    if (old !== undefined) expect(text).toContain(old);
    await writeFile(this.path(server), old === undefined ? text + lines : text.replace(old, lines));
  }

  plan = (server: ServerName, flags: Flags = {}) =>
    this.server(server).settings.apply({ by: 'ann', ...flags });

  /** Applies a plan that was shown before. */
  confirm(server: ServerName, plan: Awaited<ReturnType<ApplyHarness['plan']>>, flags: Flags = {}) {
    if (plan.kind !== 'done') throw new Error(plan.why);
    const body = applyEndpoint.requestSchema.parse({
      shown: { hash: plan.hash, servers: plan.servers },
      ...flags,
    });
    return this.server(server).settings.apply({ by: 'ann', ...body });
  }

  /** Does what `lockstep apply --yes` does. Returns the warnings of both requests. */
  async apply(server: ServerName, flags: Flags = {}) {
    const plan = await this.plan(server, flags);
    if (plan.kind !== 'done') return plan;
    const result = await this.confirm(server, plan, flags);
    return result.kind === 'done'
      ? { ...result, warnings: [...new Set([...plan.warnings, ...result.warnings])] }
      : result;
  }

  hashes = async (): Promise<Record<ServerName, string>> => ({
    primary: hashOf(await readFile(this.path('primary'))),
    secondary: hashOf(await readFile(this.path('secondary'))),
  });

  /** Does what the web console and `lockstep profiles set` do. */
  async set(
    changes: readonly PairEdit[],
    {
      server = 'primary' as ServerName,
      hashes = null as Record<ServerName, string> | null,
      isTrial = false,
    } = {},
  ) {
    return this.server(server).settings.edit(
      { changes, hashes: hashes ?? (await this.hashes()), isTrial },
      'ann',
    );
  }

  /** Lets each server check its file and compare itself with the other one. */
  async tick(): Promise<void> {
    for (const { timers } of Object.values(this.#servers)) {
      for (const timer of timers.splice(0)) timer();
      await expect.poll(() => timers.length, { interval: 1 }).toBe(2);
    }
  }

  async restart(...names: readonly ServerName[]): Promise<void> {
    for (const name of names) this.#servers[name] = await this.#start(name);
    await this.tick();
  }

  async #start(name: ServerName): Promise<Server> {
    const request: ProfileRequest = {
      ...{ file: this.path(name), server: name, home: this.home(name) },
      ...{ sets: this.sets[name], purpose: 'run' },
    };
    const running = new RunningProfile(await loadProfile(request));
    const file = new ProfileFile(request);
    const server = {
      id: `run-${++this.#count}`,
      running,
      file,
      handlers: new Map(),
      timers: [],
    } as unknown as Server;
    const isAlive = (): boolean => this.#servers[name] === server;
    const peer = (): Server | undefined => (isAlive() ? this.#servers[otherServer(name)] : undefined);
    const step = async (what: string): Promise<void> => {
      if (isAlive()) await this.onStep(`${name} ${what}`);
      if (!isAlive()) throw Object.assign(new Error('killed'), { code: 'LS_KILLED' });
    };
    running.onChange(() => step('activate'));
    const write: ProfileFile['write'] = async (...args) => {
      await step('write');
      await file.write(...args);
      await step('written');
    };
    const overJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value ?? null));
    const isActive = (): boolean => this.active === name;
    server.settings = openSettings({
      running,
      // A dead server touches no file, and a thread gets and returns copies.
      file: new Proxy(file, {
        get:
          (_, call: keyof ProfileFile) =>
          async (...args: unknown[]) => {
            if (!isAlive()) await step(call);
            const method = call === 'write' ? write : file[call].bind(file);
            return structuredClone(await Reflect.apply(method, null, structuredClone(args)));
          },
      }),
      pair: {
        get state() {
          return isActive() ? 'ACTIVE' : 'PASSIVE';
        },
        get peerHello() {
          return peer() === undefined ? null : { incarnation: peer()?.id };
        },
      },
      rpc: {
        handle: (subject: string, handler: RpcHandler) => server.handlers.set(subject, handler),
        request: async (subject: string, body: { step?: string }) => {
          if (body.step !== undefined) await step(`sends ${body.step}`).catch(() => undefined);
          const to = peer();
          const handler = to?.handlers.get(subject);
          if (to !== undefined && handler === undefined) return { kind: 'unknown', why: 'too old' };
          const value = await handler?.(overJson(body));
          return to !== undefined && to === peer()
            ? { kind: 'answered', value: overJson(value) }
            : { kind: 'silent', why: 'not connected' };
        },
      },
      hasFileChanged: async () => true,
      secretFaults: (profile: Profile) => secretFaults(profile, request),
      setWitnessKeys: async (secrets: PairSecrets) => {
        await step('tells the witness');
        this.witness = secrets;
        await step('has told the witness');
      },
      machine: this.home(name),
      historyFile: {
        text: this.histories[name],
        write: async (text: string) => isAlive() && (this.histories[name] = text),
      },
      tryForward: async ({ forwards }: Profile, forward: string) =>
        forwards[forward]?.user === `not-${name}`
          ? { kind: 'setUp', why: 'wrong password', todo: '' }
          : { kind: 'works', warnings: [] },
      preview: async (before: Profile, next: Profile) => ({
        effects: next.mqtt.qosMax === 0 && before.mqtt.qosMax > 0 ? [`the ${name} cuts off press-1`] : [],
        warnings: [],
        delays: [],
      }),
      record: (what: string, by: string) => this.events.push(`${name} ${by} ${what}`),
      clock: {
        now: () => 0,
        after: (ms: number, run: () => void) => ms === 1_000 && server.timers.push(run),
      },
      random: { id: () => `apply-${++this.#count}` },
    } as unknown as SettingsDeps);
    return server;
  }
}
