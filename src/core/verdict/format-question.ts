/** The question that an operator answers once, before a command first needs a higher format of the stores. */
import { FEATURE_FORMATS, includesFeature, releasesOf, type Feature } from '../../base/index.ts';

export const formatWarning = (feature: Feature): string =>
  `This changes the format of both stores permanently: the pair can no longer go back to release ${releasesOf(feature).previous}.`;

/** From `GET /declared-queues`. Release 0.4.0 has only `isFormatRaised`, and earlier ones have neither. */
export type FormatReport = Readonly<{ isFormatRaised?: boolean | undefined; format?: number | undefined }>;

/** Returns null if the release of that server does not know the format. */
export function usesFormat(report: FormatReport, feature: Feature): boolean | null {
  if (report.format !== undefined) return report.format >= FEATURE_FORMATS[feature];
  return includesFeature('managedQueues', feature) ? (report.isFormatRaised ?? null) : null;
}
