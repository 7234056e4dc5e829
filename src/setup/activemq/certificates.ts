/** Converts the key store and the trust store of `sslContext` to the files of the section `tls`. */
import type { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { dateText, errorText } from '../../base/index.ts';
import type { ImportContext } from './context.ts';
import type { Element } from './element.ts';
import { readKeyStore, type KeyStoreEntry } from './key-store.ts';

type StoreName = 'keyStore' | 'trustStore';

const sslContextOf = ({ broker }: ImportContext): Element | undefined =>
  broker.all('sslContext', 'sslContext')[0];

type Notes = Pick<Element, 'note'>;

/** Without an `sslContext`, a note is about one of Java's properties, and no attribute. */
const notesOf = (context: ImportContext): Notes =>
  sslContextOf(context) ?? {
    note: (outcome, name, text) =>
      context.conf.report.add(outcome, context.broker, `javax.net.ssl.${name}: ${text}`),
  };

/** Rejects with the reason, as a clause. Without an `sslContext`, Java's own properties name the stores. */
async function entriesOf(context: ImportContext, name: StoreName): Promise<KeyStoreEntry[]> {
  const { conf, request } = context;
  const element = sslContextOf(context);
  const setting = (key: string): string | undefined =>
    element === undefined ? conf.variable(`javax.net.ssl.${key}`) : (element.text(key) ?? undefined);
  const [resource, password = '', keyPassword = password] = [
    name,
    `${name}Password`,
    `${name}KeyPassword`,
  ].map(setting);
  if (resource === undefined)
    throw new Error(
      `none is named. If ActiveMQ's start script names it, pass -Djavax.net.ssl.${name} and its password in ACTIVEMQ_SSL_OPTS`,
    );
  const file = conf.find(resource);
  return readKeyStore({ file, password, keyPassword }, request.environment).catch((error: unknown) => {
    throw new Error(`${conf.shown(file)} can't be read: ${errorText(error)}`);
  });
}

const pemOf = (certificates: readonly X509Certificate[]): string => certificates.map(String).join('');

const isExpired = ({ validTo }: X509Certificate): boolean => Date.parse(validTo) < Date.now();
const endOf = ({ validTo }: X509Certificate): string => dateText(Date.parse(validTo));

function reportExpired(
  element: Notes,
  name: StoreName,
  certificates: readonly X509Certificate[],
  effect: string,
): void {
  for (const one of certificates.filter(isExpired))
    element.note(
      'rights',
      name,
      `the certificate of ${one.subject.replaceAll('\n', ', ')} has expired on ${endOf(one)}. ${effect}, so replace it`,
    );
}

/** Returns false if TLS listeners would have no certificate. */
export async function importKeyStore(context: ImportContext): Promise<boolean> {
  const element = notesOf(context);
  const { hasCertificate } = context.request;
  try {
    const [entry, ...others] = (await entriesOf(context, 'keyStore')).filter(({ key }) => key !== null);
    const [own] = entry?.chain ?? [];
    if (!entry?.key || own === undefined) throw new Error('it has no key that its password opens');
    if (entry.key.asymmetricKeyType === 'dsa')
      throw new Error('its key is DSA, which current clients refuse');
    const [cert, key] = [pemOf(entry.chain), entry.key.export({ type: 'pkcs8', format: 'pem' })];
    createSecureContext({ cert, key });
    context.set('tls', {
      certificateFile: context.addFile('broker.crt', cert),
      keyFile: context.addFile('broker.key', key),
    });
    element.note(
      'translated',
      'keyStore',
      `the key ${entry.alias} is in tls.certificateFile and tls.keyFile`,
    );
    const hosts = own.subjectAltName ?? own.subject.replaceAll('\n', ', ');
    element.note(
      'differs',
      'keyStore',
      `both servers use this certificate, which is for ${hosts}${isExpired(own) ? '' : ` and valid until ${endOf(own)}`}. Clients that check host names must reach both under such a name`,
    );
    reportExpired(element, 'keyStore', entry.chain, 'Clients that check it refuse to connect');
    if (others.length > 0)
      element.note(
        'differs',
        'keyStore',
        `these further keys were left out: ${others.map(({ alias }) => alias).join(', ')}. See tls.sniDirectory`,
      );
    return true;
  } catch (error) {
    const effect = hasCertificate
      ? "The pair keeps its own certificate, so clients must trust the pair's ca.crt"
      : 'Listeners with TLS need tls.certificateFile and tls.keyFile';
    element.note('rights', 'keyStore', `it was not converted (${errorText(error)}). ${effect}`);
    return hasCertificate;
  }
}

/** Returns false if client certificates can't be checked. */
export async function importTrustStore(context: ImportContext): Promise<boolean> {
  const element = notesOf(context);
  if (sslContextOf(context)?.peek('crlPath') !== undefined) {
    element.note(
      'rights',
      'crlPath',
      'the pair reads no revocation list, so it accepts no client certificate yet. Make sure that no revoked certificate belongs to a user, and import again without crlPath',
    );
    return false;
  }
  try {
    // Java trusts the certificate of a key too, but not the rest of its chain.
    const trusted = (await entriesOf(context, 'trustStore')).flatMap(({ chain }) => chain.slice(0, 1));
    if (trusted.length === 0) throw new Error('it has no certificate');
    context.set('tls', { clientCaFile: context.addFile('client-ca.crt', pemOf(trusted)) });
    element.note('translated', 'trustStore', 'its certificates are in tls.clientCaFile');
    reportExpired(element, 'trustStore', trusted, 'The pair refuses the clients that depend on it');
    for (const { issuer, subject } of trusted)
      if (!trusted.some((one) => one.subject === issuer))
        element.note(
          'rights',
          'trustStore',
          `the issuer of ${subject.replaceAll('\n', ', ')} is missing, so its clients are refused. Add the issuer to tls.clientCaFile, which also trusts its other certificates`,
        );
    return true;
  } catch (error) {
    element.note(
      'rights',
      'trustStore',
      `it was not converted (${errorText(error)}), so no client certificate is accepted. Set tls.clientCaFile`,
    );
    return false;
  }
}
