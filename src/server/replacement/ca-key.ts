/**
 * Copies the key of the pair's authority to the other server, so that either can renew the certificates. It is sent
 * only after an operator's command, always encrypted, and goes only into a private file.
 */
import { dirname } from 'node:path';
import type { ApiRefusal } from '../../admin/index.ts';
import { errorCode, errorText, otherServer, type Log } from '../../base/index.ts';
import type { CaKeyState } from '../../core/doctor/index.ts';
import { authorityFiles, isKeyOf, isSignedBy } from '../../io/certificates/index.ts';
import { readFile, rename, rm, writeDurably } from '../../io/side-process/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { replacementErrors } from '../errors.ts';

const SUBJECT = 'ca-key';

export type CaKeyDeps = Readonly<{
  profile: Pick<Profile, 'server' | 'tls'>;
  profileFile: string;
  pair: Pick<ServerCore['pair'], 'state' | 'peerHello'>;
  rpc: PeerRpc;
  log: Log;
}>;

export class CaKey {
  readonly #deps: CaKeyDeps;
  readonly #files: ReturnType<typeof authorityFiles>;
  /** The process of the other server for which `ca.key.send` was last checked. */
  #checkedFor: string | null = null;
  #sending: Promise<void> = Promise.resolve();
  #stored: Promise<unknown> = Promise.resolve();

  /** Must be created before the pair starts. */
  constructor(deps: CaKeyDeps) {
    this.#deps = deps;
    this.#files = authorityFiles(dirname(dirname(deps.profileFile)));
    const store = (key: unknown): Promise<void> => {
      const stored = this.#stored.then(() => this.#store(String(key)));
      this.#stored = stored.catch(() => undefined);
      return stored;
    };
    deps.rpc.handle(SUBJECT, store, { isConfidential: true });
  }

  async state(): Promise<CaKeyState> {
    await this.#sending;
    const { certificateFile } = this.#deps.profile.tls;
    const authority = certificateFile === '' ? null : await textOf(this.#files.certificate);
    if (authority === null || !isSignedBy(authority, (await textOf(certificateFile)) ?? '')) return 'unused';
    if ((await textOf(this.#files.elsewhere)) !== null) return 'elsewhere';
    const key = await textOf(this.#files.key);
    // Root can use a key that the server may not read.
    return key === '' || isKeyOf(authority, key ?? '') ? 'here' : 'missing';
  }

  /** Carries out the command of `lockstep init` or `lockstep replace` once the other server is in sync. */
  onTransition(): void {
    const { state, peerHello } = this.#deps.pair;
    if ((state !== 'ACTIVE' && state !== 'PASSIVE') || peerHello === null) return;
    if (peerHello.incarnation === this.#checkedFor || peerHello.answers?.includes(SUBJECT) !== true) return;
    this.#checkedFor = peerHello.incarnation;
    this.#sending = this.#sending.then(async () => {
      if ((await textOf(this.#files.send)) === null) return;
      const refusal = await this.send();
      if (refusal !== null) this.#deps.log.write({ level: 'warn', code: refusal.code, text: refusal.why });
    });
  }

  /** Returns null when the other server has stored the key. */
  async send(): Promise<ApiRefusal | null> {
    const { profile, rpc, log } = this.#deps;
    const other = otherServer(profile.server);
    const refused = (code: 'LS_CA_KEY_MISSING' | 'LS_CA_KEY_COPY', why: string): ApiRefusal => ({
      kind: 'refused',
      code,
      why: replacementErrors[code](why),
    });
    const forget = (): Promise<void> => rm(this.#files.send, { force: true }).catch(() => undefined);
    const key = (await textOf(this.#files.key)) ?? '';
    const why = await this.#whyNotKept(key);
    if (why !== null) {
      await forget();
      return refused(key === '' ? 'LS_CA_KEY_MISSING' : 'LS_CA_KEY_COPY', key === '' ? this.#files.key : why);
    }
    const response = await rpc.request(SUBJECT, key);
    if (response.kind !== 'answered') return refused('LS_CA_KEY_COPY', response.why);
    await forget();
    log.write({
      level: 'info',
      text: `Copied ca.key to the ${other}, so either server can renew certificates`,
    });
    return null;
  }

  async #store(key: string): Promise<void> {
    const why = await this.#whyNotKept(key);
    if (why !== null) throw new Error(why);
    const { key: file } = this.#files;
    const before = await textOf(file);
    try {
      // The key of another authority may be the only one of its kind.
      if (before !== null && before !== key) await rename(file, `${file}.before-${Date.now()}`);
      if (before !== key) await writeDurably(file, key);
    } catch (error) {
      const me = this.#deps.profile.server;
      throw new Error(`the ${me} can't write ${file} (${errorCode(error) ?? errorText(error)})`, {
        cause: error,
      });
    }
  }

  /** Returns null if this server may have the key. */
  async #whyNotKept(key: string): Promise<string | null> {
    const [{ certificate, elsewhere }, me] = [this.#files, this.#deps.profile.server];
    if ((await textOf(elsewhere)) !== null) return `${elsewhere} on the ${me} keeps it away from the servers`;
    return isKeyOf((await textOf(certificate)) ?? '', key)
      ? null
      : `it does not belong to ${certificate} on the ${me}`;
  }
}

/** Returns null if the file is missing, and an empty text if it can't be read. */
const textOf = (file: string): Promise<string | null> =>
  readFile(file).then(
    (bytes) => bytes.toString('utf8'),
    (error: unknown) => (errorCode(error) === 'EACCES' ? '' : null),
  );
