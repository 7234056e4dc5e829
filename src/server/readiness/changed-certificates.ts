/** Finds the certificate files that differ from what this server has loaded. */
import type { ChangedFile } from '../../core/verdict/index.ts';
import type { Certificates } from '../../io/net/index.ts';

/** There may be thousands, so each round reads only some. */
const FILES_PER_ROUND = 100;

/** `loaded`: what the file was compared with. */
type Change = ChangedFile & Readonly<{ of: Certificates; loaded: Certificates['current'] }>;

export class ChangedCertificates {
  readonly #all: readonly Certificates[];
  #next = 0;
  /** A change is reported only when the next round finds it too, because a reload usually follows at once. */
  #suspected: Change | null = null;
  #confirmed: Change | null = null;

  constructor(all: readonly Certificates[]) {
    this.#all = all;
  }

  /** One such file; null if there is none. */
  get current(): ChangedFile | null {
    const change = this.#confirmed;
    return change === null || change.of.current !== change.loaded
      ? null
      : { file: change.file, why: change.why };
  }

  async check(): Promise<void> {
    const lists = await Promise.all(
      this.#all.map(async (of) => (await of.files()).map((file) => ({ of, file }))),
    );
    const [files, suspected] = [lists.flat(), this.#suspected];
    const again = files.filter(({ of, file }) => of === suspected?.of && file === suspected.file);
    this.#confirmed = await firstChange(again);
    if (this.#next >= files.length) this.#next = 0;
    this.#suspected =
      this.#confirmed ?? (await firstChange(files.slice(this.#next, this.#next + FILES_PER_ROUND)));
    if (this.#suspected === null) this.#next += FILES_PER_ROUND;
  }
}

async function firstChange(files: readonly Pick<Change, 'of' | 'file'>[]): Promise<Change | null> {
  for (const { of, file } of files) {
    const loaded = of.current;
    const why = await of.changeOf(file);
    if (why !== null) return { of, file, why, loaded };
  }
  return null;
}
