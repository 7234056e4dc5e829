/** Warns of certificates for clients that expire soon or have expired. */
import { dateText, type ServerName } from '../../base/index.ts';

const WARNING_MS = 30 * 86_400_000;

export const RENEW_CERTIFICATE =
  'renew the certificate on that machine (with lockstep certificates, if lockstep init created it), then run lockstep reload there';

export type CertificateReport = Readonly<{ file: string; until: number }>;

export const certificateProblems = (
  both: readonly (Readonly<{ server: ServerName; certificate?: CertificateReport | undefined }> | null)[],
  now: number,
): string[] =>
  both.flatMap((status) => {
    if (status?.certificate === undefined || status.certificate.until - now > WARNING_MS) return [];
    const { file, until } = status.certificate;
    return [
      `The certificate ${file} of the ${status.server} ${until < now ? 'expired' : 'expires'} on ${dateText(until)}.`,
    ];
  });
