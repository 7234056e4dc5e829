/**
 * Clients with accounts in Debian's slapd, on a real pair. Source: docs/setup/ldap.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import rhea from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../support/free-ports.ts';
import { filesOfStore } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { groupDn, hasSlapd, passwordOf, Slapd, userDn } from '../support/servers/slapd.ts';

test.skipIf(!hasSlapd)(
  'accounts get back in after a failover in an outage, and follow the directory afterwards',
  async () => {
    const slapd = await Slapd.create();
    const { certificateFile, keyFile } = slapd.authority.issueLocal();
    const tls = { host: 'localhost', ca: slapd.authority.certificate };
    const pair = await freshPair([
      ...slapd.sets,
      ...['ldap.recheckWithin=1s', 'ldap.timeout=2100', 'log.level=debug'],
      ...[`tls.certificateFile=${certificateFile}`, `tls.keyFile=${keyFile}`],
      ...['listeners.mqtts.enabled=true', 'listeners.amqps.enabled=true'],
    ]);
    const first = await freePorts(2);
    const amqps = { primary: first, secondary: first + 1 };
    for (const name of ['primary', 'secondary'] as const)
      pair.serverSettings[name].push(`listeners.amqps.port=${amqps[name]}`);
    const { active, passive } = await pair.startBoth();
    let server = active;
    const login = async (name: string, more: IClientOptions = {}): Promise<MqttClient> => {
      const options = { ...tls, port: pair.ports[server].mqtts, username: name, password: passwordOf(name) };
      const client = await mqtt.connectAsync({ ...options, protocol: 'mqtts', reconnectPeriod: 0, ...more });
      onTestFinished(() => client.endAsync(true));
      return client;
    };
    for (const [command, ...words] of [
      ['user add', 'local', '--password-stdin'],
      ['rule add', 'allow', '--group', 'staff', 'both', 'orders/#', '--yes'],
    ] as const) {
      const { code, output } = await pair.run(command, active, words, `${passwordOf('local')}\n`);
      expect(code, output).toBe(0);
    }
    const session = { clientId: 'desk', clean: false };
    await (await login('ann', session)).subscribeAsync('orders/#', { qos: 1 });
    await expect(login('ann', { password: 'wrong' })).rejects.toMatchObject({ code: 4 });
    await expect(login('ann', { protocol: 'mqtt', port: pair.ports[active].mqtt })).rejects.toMatchObject({
      code: 4,
    });
    await expect(login('local', session)).rejects.toMatchObject({ code: 5 });

    slapd.freeze();
    pair.server(active).kill('SIGKILL');
    server = passive;
    await pair.waitForState(server, 'STANDALONE');
    await pair.server(server).line(/No LDAP server is available/);
    await login('local');
    const ann = await login('ann', { ...session, username: 'CORP\\Ann' });
    await Promise.all([once(ann, 'message'), ann.publishAsync('orders/1', 'pump', { qos: 1 })]);
    await ann.endAsync();
    expect((await pair.status(server))?.ldap?.state).toBe('down');

    await slapd.stop();
    await expect(login('bob', { protocolVersion: 5 })).rejects.toMatchObject({ code: 0x88 });
    const amqp = rhea.create_container().connect({
      ...tls,
      transport: 'tls',
      port: amqps[server],
      username: 'ann@corp',
      password: passwordOf('ann'),
      reconnect: false,
    });
    await once(amqp, 'connection_open');

    await slapd.start();
    await slapd.set(groupDn('orders'), 'member', userDn('bob'));
    await pair.server(server).line(/"ldap:ann", client "desk"\) lost its subscription/);
    await Promise.all([
      once(amqp, 'connection_error'),
      slapd.set(userDn('ann'), 'pwdAccountLockedTime', '000001010000Z'),
    ]);
    // After any other condition, Qpid JMS would not try again.
    expect(amqp.error).toMatchObject({ condition: 'amqp:connection:forced' });
    await expect(login('ann')).rejects.toMatchObject({ code: 4 });
    expect((await pair.status(server))?.ldap?.state).toBe('up');

    expect(slapd.lines.join()).not.toContain('uid=local');
    for (const name of [active, passive])
      expect(pair.server(name).lines.join()).not.toContain(passwordOf(''));
    for (const file of await filesOfStore(pair.storePath(active)))
      expect((await readFile(join(pair.storePath(active), file))).includes(passwordOf('')), file).toBe(false);
  },
);
