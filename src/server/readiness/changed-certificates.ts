/** Finds the certificate files that differ from what this server has loaded. */
import type { Certificates } from '../../io/net/index.ts';
import type { ChangedFile } from '../../reports/index.ts';

/** There may be thousands, so each round reads only some. */
const FILES_PER_ROUND = 100;

/** `loaded`: what the server had loaded when the file was listed. */
type Listed = Readonly<{ file: string; of: Certificates; loaded: Certificates['current'] }>;
type Change = Listed & ChangedFile;

const isCurrent = ({ of, loaded }: Listed): boolean => of.current === loaded;

export class ChangedCertificates {
  readonly #all: readonly Certificates[];
  /** The files are listed again when these have been read. */
  #unread: Listed[] = [];
  /** A change is reported only when the next round finds it too, because a reload usually follows at once. */
  #suspected: Change | null = null;
  #confirmed: Change | null = null;

  constructor(all: readonly Certificates[]) {
    this.#all = all;
  }

  /** One such file; null if there is none. */
  get current(): ChangedFile | null {
    const change = this.#confirmed;
    return change !== null && isCurrent(change) ? { file: change.file, why: change.why } : null;
  }

  async check(): Promise<void> {
    this.#confirmed = await firstChange(this.#suspected === null ? [] : [this.#suspected]);
    if (this.#confirmed !== null) return;
    const [first] = this.#unread;
    if (first === undefined || !isCurrent(first))
      this.#unread = (await Promise.all(this.#all.map(filesOf))).flat();
    this.#suspected = await firstChange(this.#unread.splice(0, FILES_PER_ROUND));
  }
}

async function filesOf(of: Certificates): Promise<Listed[]> {
  const loaded = of.current;
  return (await of.files()).map((file) => ({ of, file, loaded }));
}

async function firstChange(files: readonly Listed[]): Promise<Change | null> {
  for (const listed of files.filter(isCurrent)) {
    const why = await listed.of.changeOf(listed.file);
    if (why !== null) return { ...listed, why };
  }
  return null;
}
