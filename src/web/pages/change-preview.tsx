/** Shows in a dialog whom a change of settings, rules or users would cut off, and which messages it would remove. */
import type { JSX } from 'preact';
import { errorText, noPreviewInLastRelease, noPreviewText } from '../../base/index.ts';
import { ApiError } from '../api.ts';
import { asSentence } from '../format.ts';

export type Preview = Readonly<Record<'effects' | 'warnings', readonly string[]>>;
type Response =
  | (Preview & Readonly<{ kind: 'done' }>)
  | Readonly<{ kind: 'refused' | 'failed'; why: string }>;

const PREVIEW_MS_MAX = 8_000;
export const IN_LAST_RELEASE: Preview = { effects: [], warnings: [noPreviewInLastRelease()] };
export const CHECKING = 'Checking the effects …';

/** Never rejects and ends in time, because a preview that fails must not block the change. */
export async function previewOf(request: Promise<Response>): Promise<Preview> {
  const failed = (why: string): Response => ({ kind: 'failed', why });
  const late = new Promise<Response>((resolve) =>
    setTimeout(() => resolve(failed('the server has not answered in time')), PREVIEW_MS_MAX),
  );
  const answered = request.catch((error: unknown) =>
    error instanceof ApiError && error.code === 'LS_ADMIN_OLD' ? null : failed(errorText(error)),
  );
  const found = await Promise.race([answered, late]);
  if (found === null) return IN_LAST_RELEASE;
  if (found.kind !== 'done')
    return { effects: [], warnings: [noPreviewText(`the preview failed (${found.why})`)] };
  // A server of the last release sends neither.
  const sent: Partial<Preview> = found;
  const { effects = [], warnings = [] } = sent;
  return { effects, warnings: warnings.filter((text) => !effects.includes(text)) };
}

/** On a phone, the note may appear below the part of the dialog that is in view. */
const scrollToNote = (note: HTMLElement | null): void => note?.scrollIntoView();

export function PreviewNote({ preview }: Readonly<{ preview: Preview | null }>): JSX.Element | null {
  if (preview === null) return null;
  return (
    <>
      {preview.warnings.map((text) => (
        <p key={text} class="warning">
          Warning: {text}.
        </p>
      ))}
      {preview.effects.length === 0 ? null : (
        <div class="note bad" role="alert" ref={scrollToNote}>
          <b>This change affects clients or messages.</b>
          {preview.effects.map((text) => (
            <p key={text}>{asSentence(text)}</p>
          ))}
        </div>
      )}
    </>
  );
}
