/** What all parts of one import share. */
import { join } from 'node:path';
import { defaultsOf } from '../../base/index.ts';
import { profileOptions, valueAt, type Profile } from '../../profile/index.ts';
import { mergedValues, type ProfileValues } from '../profile-values.ts';
import type { ConfDirectory } from './conf-directory.ts';
import type { Element } from './element.ts';

type LimitSection = 'mqtt' | 'amqp' | 'autoQueues' | 'durableSubscriptions';
type NumberKey<S extends LimitSection> = {
  [K in keyof Profile[S]]: Profile[S][K] extends number ? K : never;
}[keyof Profile[S]] &
  string;

export type ImportRequest = Readonly<{
  /** The directory for the new files. */
  directory: string;
  /** The pair's profiles name a certificate, which can replace one that can't be converted. */
  hasCertificate: boolean;
  /** The profile to which the import adds its values. Absent: one with the defaults. */
  profile?: Pick<Profile, LimitSection>;
  environment: NodeJS.ProcessEnv;
}>;

export class ImportContext {
  readonly request: ImportRequest;
  readonly conf: ConfDirectory;
  readonly broker: Element;
  /** Files that the profiles refer to. */
  readonly files: Readonly<{ path: string; text: string }>[] = [];
  readonly sections: Record<string, ProfileValues> = {};

  constructor(request: ImportRequest, conf: ConfDirectory, broker: Element) {
    this.request = request;
    this.conf = conf;
    this.broker = broker;
  }

  set(section: string, values: ProfileValues): void {
    this.sections[section] = mergedValues(this.sections[section] ?? {}, values);
  }

  /** Returns a number as the new profiles have it so far: from the import, from the pair's profile, or the default. */
  limitOf<S extends LimitSection>(section: S, key: NumberKey<S>): number {
    const values = [
      this.sections[section],
      this.request.profile?.[section],
      defaultsOf(profileOptions[section]),
    ];
    return Number(values.map((one) => valueAt(one, [key])).find((value) => value !== undefined));
  }

  /** Returns the path that the file will have. */
  addFile(name: string, text: string): string {
    const path = join(this.request.directory, name);
    this.files.push({ path, text });
    return path;
  }

  /** Returns the plugins with one of these names. */
  plugins(...names: string[]): Element[] {
    return this.broker.all('plugins', '*').filter(({ name }) => names.includes(name));
  }
}
