/**
 * The cable between one server and its clients is pulled, but not the one between the two servers. Source:
 * PROTOCOL.md §2 Yield; docs/operate/recovery.md (automatic switchover).
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { isolatedNetwork, type Machine } from '../support/machines/network-namespace.ts';
import { freshPair } from '../support/processes/traffic.ts';

const CLIENTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const PRIVATE = { primary: '10.78.0.2', secondary: '10.78.0.3' } as const;
const PORTS = { primary: 'port1', secondary: 'port2' } as const;
const SERVERS = ['primary', 'secondary'] as const;

test.runIf(process.getuid?.() === 0)(
  'the other server takes over, each status says why, and an operator who switches back is obeyed (Yield)',
  async () => {
    const { first, second, client } = await isolatedNetwork();
    const machines: Readonly<Record<ServerName, Machine>> = { primary: first, secondary: second };
    const [, , there = ''] = second.inside;
    first.run('ip', 'link', 'add', 'priv', 'type', 'veth', 'peer', 'name', 'priv', 'netns', there);
    const pair = await freshPair();
    for (const server of SERVERS) {
      const { run, inside } = machines[server];
      run('ip', 'addr', 'add', `${CLIENTS[server]}/24`, 'dev', 'eth0');
      run('ip', 'addr', 'add', `${PRIVATE[server]}/24`, 'dev', 'priv');
      run('ip', 'link', 'set', 'priv', 'up');
      const host = PRIVATE[server];
      pair.hosts[server] = { ...pair.hosts[server], host, adminHost: host, command: inside };
      pair.serverSettings[server].push(
        `peer.clientHost=${CLIENTS[server === 'primary' ? 'secondary' : 'primary']}`,
        'listeners.mqtt.host=0.0.0.0',
      );
    }
    const ordered = async (command: string, server: ServerName): Promise<string> => {
      const words = [...machines[server].inside, process.execPath, ...pair.arguments(command, server)];
      const child = spawn(words[0] ?? '', words.slice(1), {
        env: pair.environment,
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      let said = '';
      child.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
      await once(child, 'close');
      return said.replaceAll(/\s+/g, ' ');
    };
    const cable = (server: ServerName, is: 'up' | 'down'): string =>
      client.run('ip', 'link', 'set', PORTS[server], is);

    for (const server of SERVERS) pair.start(server);
    await pair.server('secondary').line(/Secondary Server switched to PASSIVE /);
    cable('primary', 'down');
    const why =
      /Primary Server switched to WAITING \(from ACTIVE: switchover: the primary has a problem.*eth0.*no link/;
    await Promise.all(SERVERS.map((server) => pair.server(server).line(why)));
    await pair.server('primary').line(/Primary Server switched to PASSIVE /);
    for (const server of SERVERS)
      expect(await ordered('status --json', server)).toMatch(/at risk: .*because of primary: eth0/);

    const from = pair.server('secondary').lines.length;
    expect(await ordered('switchover', 'secondary')).not.toContain('is now active');
    expect(await ordered('switchover --anyway', 'secondary')).toContain('primary is now active');
    await pair.server('secondary').line(/Secondary Server switched to PASSIVE /, from);
    for (const server of SERVERS) expect(await ordered('--on', server)).toContain('DOWN');
    expect(await ordered('status --json', 'primary')).toContain("clients can't reach the primary");
    cable('primary', 'up');
    await pair.server('primary').line(/No longer at risk/);
    expect(pair.server('secondary').states(from)).not.toContain('ACTIVE');
  },
);
