/** Warns of certificates for clients that expire soon or have expired. */
import { dateText, type ServerName } from '../../base/index.ts';
import type { FoundProblem } from './problem.ts';

const WARNING_MS = 30 * 86_400_000;

export const RENEW_CERTIFICATE =
  'renew the certificate on that machine (with lockstep certificates, if lockstep init created it), then run lockstep reload there';

export type CertificateReport = Readonly<{ file: string; until: number }>;

export function certificateProblem(
  server: ServerName,
  certificate: CertificateReport | undefined,
  now: number,
): FoundProblem[] {
  if (certificate === undefined || certificate.until - now > WARNING_MS) return [];
  const { file, until } = certificate;
  const text = `The certificate ${file} of the ${server} ${until < now ? 'expired' : 'expires'} on ${dateText(until)}.`;
  return [
    {
      subject: 'Certificate',
      area: 'certificate',
      severity: until < now ? 'critical' : 'warning',
      text,
      todo: RENEW_CERTIFICATE,
      isUrgent: true,
    },
  ];
}
