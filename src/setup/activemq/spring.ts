/** Reads the Spring file around a broker: its imports, and the property files for `${…}`. */
import { basename, dirname } from 'node:path';
import { errorText } from '../../base/index.ts';
import { setupErrors, SetupError } from '../errors.ts';
import type { ConfDirectory } from './conf-directory.ts';
import { parseXml, type Element } from './element.ts';
import { javaText, parseProperties, readBytes } from './java-files.ts';

/** `roots`: of the file and those that it imports. */
export type SpringFiles = Readonly<{ roots: readonly Element[]; broker: Element }>;

/** Throws a `SetupError` if the file can't be read or has no broker. */
export async function readSpringFiles(file: string, conf: ConfDirectory): Promise<SpringFiles> {
  const refuse = (why: string): never => {
    throw new SetupError('LS_SETUP_ACTIVEMQ', setupErrors.LS_SETUP_ACTIVEMQ(file, why));
  };
  const root = await readBytes(file)
    .then((bytes) => parseXml(conf.shown(file), javaText(bytes), conf))
    .catch((error: unknown) => refuse(`can't be read: ${errorText(error)}`));
  const roots = await withImports(root, file, conf, new Set([file]));
  const elements = roots.flatMap((one) => [one, ...one.descendants()]);
  const [broker, ...others] = elements.filter(({ name }) => name === 'broker');
  if (broker === undefined)
    return refuse("has no element broker. Name ActiveMQ Classic's activemq.xml, or its directory");
  for (const other of others)
    other.close(
      'loss',
      'only the first broker was imported. Import this one from a file of its own, for another pair',
    );
  for (const one of elements) if (one.name === 'beans' || one.descendants().includes(broker)) one.use();
  for (const bean of elements.filter((one) => one.peek('class')?.includes('jasypt.encryption')))
    readEncryptor(bean, conf);
  for (const one of elements.filter(isConfigurer)) await readConfigurer(one, conf);
  return { roots, broker: broker.use() };
}

async function withImports(
  root: Element,
  file: string,
  conf: ConfDirectory,
  seen: Set<string>,
): Promise<Element[]> {
  const roots = [root];
  for (const element of root.all('import')) {
    const path = conf.find(element.partialText('resource') ?? '', dirname(file));
    if (basename(path).startsWith('jetty')) {
      element.close(
        'common',
        "ActiveMQ's web console, Jolokia and REST API are gone. Use the pair's web console, and change scripts to use its metrics or API (docs/operate/monitoring.md)",
      );
    } else if (!seen.has(path)) {
      seen.add(path);
      const failure = {
        place: element,
        outcome: 'loss',
        effect: 'routes or bridges in it are unknown',
      } as const;
      const imported = await conf.read(path, failure, (name, text) => parseXml(name, text, conf));
      if (imported === null) continue;
      element.close('translated', `${conf.shown(path)} was read`);
      roots.push(...(await withImports(imported, path, conf, seen)));
    }
  }
  return roots;
}

const propertyOf = (bean: Element, name: string): Element | undefined =>
  bean.children.find((child) => child.peek('name') === name);

const valuesIn = (property: Element | undefined): string[] =>
  (property === undefined ? [] : [property, ...property.descendants()]).flatMap(
    (one) => (one.name === 'value' ? one.content() : one.text('value')) ?? [],
  );

function readEncryptor(bean: Element, conf: ConfDirectory): void {
  const [variable] = ['passwordEnvName', 'passwordSysPropertyName'].flatMap((name) =>
    valuesIn(propertyOf(bean, name)),
  );
  const [password = variable === undefined ? undefined : conf.variable(variable)] = valuesIn(
    propertyOf(bean, 'password'),
  );
  const [[algorithm], [rounds]] = [
    valuesIn(propertyOf(bean, 'algorithm')),
    valuesIn(propertyOf(bean, 'keyObtentionIterations')),
  ];
  const before = conf.encryptor;
  conf.encryptor = {
    password: password ?? before.password,
    algorithm: algorithm?.trim() ?? before.algorithm,
    rounds: Number(rounds ?? before.rounds),
    hasIv: before.hasIv || bean.children.some((child) => child.peek('name')?.startsWith('ivGenerator')),
  };
  bean.close('translated', 'it decrypts values of the form ENC(…)');
}

const isConfigurer = (element: Element): boolean =>
  element.name === 'property-placeholder' || /PlaceholderConfigurer$/.test(element.peek('class') ?? '');

async function readConfigurer(bean: Element, conf: ConfDirectory): Promise<void> {
  const overrides =
    bean.name === 'property-placeholder' ||
    valuesIn(propertyOf(bean, 'systemPropertiesModeName')).some((mode) => mode.endsWith('OVERRIDE'));
  const inline = propertyOf(bean, 'properties');
  conf.define(parseProperties('', valuesIn(inline).join('\n')), overrides);
  for (const prop of inline?.descendants().filter(({ name }) => name === 'prop') ?? [])
    conf.define(
      new Map([[prop.peek('key') ?? '', { value: prop.content() ?? '', where: prop.where, isAscii: true }]]),
      overrides,
    );
  const files = [
    bean.text('location') ?? '',
    ...['location', 'locations'].flatMap((name) => valuesIn(propertyOf(bean, name))),
  ]
    .flatMap((list) => list.split(','))
    .filter((resource) => resource.trim() !== '')
    .map((resource) => conf.find(resource));
  for (const file of files)
    conf.define((await conf.properties(file, bean, 'unknown')) ?? new Map(), overrides);
  bean.close(
    'translated',
    `values for \${…} come from ${[...files.map((file) => conf.shown(file)), 'the environment'].join(', ')}`,
  );
}
