/** Redacts the secrets of a forward in a text that another system has sent. It may repeat them, escaped or in part. */

/** How much of a text is shown, and how much is searched. */
const [SHOWN_MAX, SEARCHED_MAX] = [240, 2_000];
/** This many letters and digits in a row are hidden wherever a secret has them too. */
const RUN = 10;
/** Secrets with fewer letters and digits are hidden only as whole words. */
const SHORT = 5;

/** An escape of URLs, JSON or HTML, or a letter or digit. */
const TOKEN = /%(?:25)*([\da-f]{2})|\\u([\da-f]{4})|&#x([\da-f]{1,4});|&#(\d{1,5});|&[a-z]{2,6};|[a-z\d]/gi;

type Letter = Readonly<{ letter: string; start: number; end: number }>;

/** Returns the letters and digits of ASCII, in lower case. They are what remains of a text in every escaped form. */
function lettersIn(text: string): Letter[] {
  return [...text.matchAll(TOKEN)].flatMap(({ 0: token, 1: url, 2: json, 3: html, 4: decimal, index }) => {
    const hex = url ?? json ?? html;
    const unit = hex === undefined ? Number(decimal) : Number.parseInt(hex, 16);
    const letter = (Number.isNaN(unit) ? token : String.fromCharCode(unit)).toLowerCase();
    return /^[a-z\d]$/.test(letter) ? [{ letter, start: index, end: index + token.length }] : [];
  });
}

const joined = (letters: readonly Letter[]): string => letters.map(({ letter }) => letter).join('');

/** Returns a function that returns the start of a text, with `…` in place of these secrets. */
export function secretRedactor(secrets: readonly string[]): (text: string) => string {
  const forms = new Set(
    secrets.flatMap((secret) => [secret, encodeURIComponent(String(Buffer.from(secret)))]),
  );
  const exact = [...forms].filter((form) => form.length >= SHORT || /[^ -~]/.test(form));
  const fragments = new Set<string>();
  for (const secret of secrets) {
    const all = joined(lettersIn(secret));
    for (let at = 0; at <= Math.max(0, all.length - RUN); at++) fragments.add(all.slice(at, at + RUN));
  }
  return (fullText) => {
    const text = fullText.slice(0, SEARCHED_MAX);
    const isHidden = new Uint8Array(text.length);
    for (const form of exact)
      for (let at = text.indexOf(form); at >= 0; at = text.indexOf(form, at + 1))
        isHidden.fill(1, at, at + form.length);
    const letters = lettersIn(text);
    const all = joined(letters);
    const startsWord = (n: number): boolean => letters[n - 1]?.end !== letters[n]?.start;
    for (const [from, { start }] of letters.entries())
      for (let to = from + 1; to <= Math.min(from + RUN, all.length) && start < SHOWN_MAX; to++)
        if (
          fragments.has(all.slice(from, to)) &&
          (to - from >= SHORT || (startsWord(from) && startsWord(to)))
        )
          isHidden.fill(1, start, letters[to - 1]?.end);
    let shown = '';
    for (let at = 0; at < Math.min(text.length, SHOWN_MAX); at++)
      shown += isHidden[at] === 0 ? text.charAt(at) : isHidden[at - 1] === 1 ? '' : '…';
    return shown;
  };
}

const COMPARED_BYTES_MAX = 256 * 1024;

/** Replaces the words and numbers of a text that also occur in the payload, unless they have only one or two characters. */
export function withoutWordsOf({ buffer, byteOffset, length }: Uint8Array, text: string): string {
  const payload = Buffer.from(buffer, byteOffset, Math.min(length, COMPARED_BYTES_MAX));
  return text.replaceAll(/[\p{L}\p{N}]{3,}/gu, (word) => (payload.includes(word) ? '…' : word));
}
