/** Evaluates the need `certificates`: whether clients would accept those of the enabled listeners now. */
import { dateText, type Cancel, type Clock } from '../../base/index.ts';
import { CHECK_INTERVAL_MS, checkPassed, type CheckResult } from '../../core/pair/index.ts';
import { RENEW_CERTIFICATE } from '../../core/verdict/index.ts';
import type { Certificates, Validity } from '../../io/net/index.ts';
import type { CheckGuard } from '../../runtime/monitor/index.ts';

const validitiesOf = (all: readonly Certificates[]): Validity[] =>
  all.flatMap(({ current }) => current.validities);

/** Returns null if no listener uses TLS. */
export const firstToExpire = (all: readonly Certificates[]): Pick<Validity, 'file' | 'until'> | null =>
  validitiesOf(all).reduce<Pick<Validity, 'file' | 'until'> | null>(
    (first, { file, until }) => (first !== null && first.until <= until ? first : { file, until }),
    null,
  );

function certificateHealth(all: readonly Certificates[], now: number): CheckResult {
  for (const { file, from, until, hasOtherKey } of validitiesOf(all)) {
    const failed = (value: string, remedy: string): CheckResult => ({
      isMet: false,
      value,
      why: `TLS clients can't connect, because the certificate in ${file} ${value}`,
      remedy,
    });
    if (now > until) return failed(`expired on ${dateText(until)}`, RENEW_CERTIFICATE);
    if (now < from)
      return failed(
        `is not valid before ${dateText(from)}`,
        `check that machine's clock, or ${RENEW_CERTIFICATE}`,
      );
    if (hasOtherKey)
      return failed(
        'does not belong to its key',
        'correct the files on that machine, then run lockstep reload there',
      );
  }
  return checkPassed(`valid until ${dateText(firstToExpire(all)?.until ?? now)}`);
}

/** Returns a function that ends the checks. */
export function monitorCertificates(
  all: readonly Certificates[],
  { clock, guard }: Readonly<{ clock: Clock; guard: Pick<CheckGuard, 'run'> }>,
  onResult: (result: CheckResult) => void,
): Cancel {
  let cancel: Cancel = () => undefined;
  const check = (): void => {
    void guard.run('dates of certificates', () => onResult(certificateHealth(all, clock.wall())));
    cancel = clock.after(CHECK_INTERVAL_MS, check);
  };
  if (all.length > 0) check();
  return () => cancel();
}
