/** The options with which `init` and `certificates` make certificates that suit the clients. */
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { InvalidArgumentError, Option } from 'commander';
import { asSentence, errorText, trimmedText } from '../../base/index.ts';
import { parseHost } from '../../profile/index.ts';
import { KEY_TYPES, type CertificateChoices } from '../../setup/index.ts';

export type CertificateOptions = Readonly<{
  certificateNames?: readonly string[];
  keyType?: CertificateChoices['keyType'];
}>;

/** Small devices have little memory for a certificate. */
const NAMES_MAX = 50;

export const certificateOptions = (): Option[] => [
  new Option(
    '--certificate-names <names>',
    'further host names or addresses by which clients reach the pair, separated by commas, or none',
  ).argParser(parseNames),
  new Option(
    '--key-type <type>',
    'ec (the default for a new pair), or rsa for devices that know no elliptic keys',
  ).argParser(parseKeyType),
];

export const choicesOf = ({
  certificateNames: names,
  keyType,
}: CertificateOptions): Partial<CertificateChoices> => ({
  ...(names && { names }),
  ...(keyType && { keyType }),
});

function parseKeyType(typed: string): CertificateChoices['keyType'] {
  const type = KEY_TYPES.find((one) => one === trimmedText(typed).toLowerCase().replace('ecdsa', 'ec'));
  if (type === undefined) throw new InvalidArgumentError('Use ec or rsa.');
  return type;
}

/** `earlier`: those of the same option before. */
function parseNames(typed: string, earlier: readonly string[] = []): string[] {
  const words = trimmedText(typed)
    .split(/[\s,;]+/)
    .filter((word) => word !== '');
  if (words.length === 0) throw new InvalidArgumentError('Give at least one name, or none.');
  const names = [
    ...new Set([...earlier, ...words.filter((word) => word.toLowerCase() !== 'none').map(parseName)]),
  ];
  if (names.length > NAMES_MAX)
    throw new InvalidArgumentError(
      `A certificate can have ${NAMES_MAX} further names. A name such as *.example.org covers many.`,
    );
  return names;
}

function parseName(word: string): string {
  const host = word.replace(/^\*\./, '');
  try {
    const name = parseHost(/^[ -~]*$/.test(host) ? host : domainToASCII(host) || host);
    if (host !== word && isIP(name) !== 0)
      throw new Error(`"${word}" is an address with a wildcard, which only names can have`);
    return host === word ? name : `*.${name}`;
  } catch (error) {
    throw new InvalidArgumentError(asSentence(errorText(error)));
  }
}
