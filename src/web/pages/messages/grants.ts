/** What the grants of the operator allow. */
import { isGranted, type Grant } from '../../../base/index.ts';
import { currentUser, whyForbidden } from '../../session.ts';

/** Like `whyForbidden`, for the messages of a queue. Null as `queue`: they are those of a forward or a session. */
export function whyNotGranted(wanted: Grant, queue: string | null): string | null {
  const why = whyForbidden('decide');
  if (why === null || queue === null) return why;
  return isGranted(currentUser.value?.grants, wanted, queue)
    ? null
    : `${why} A grant to ${wanted} this queue is enough too.`;
}
