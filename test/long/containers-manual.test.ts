/**
 * Follows docs/setup/containers.md with the image file, on Debian machines with Docker and Podman. The
 * commands are read from the page. Each test continues where the one before has ended.
 *
 * @module-tag long
 */
import { copyFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { makeImage } from '../../scripts/package/image/image.ts';
import { version } from '../../src/profile/index.ts';
import { persistentMachine, plug, plugged, createSwitch } from '../support/machines/network-namespace.ts';
import { DebianMachine } from '../support/machines/debian.ts';
import { stagedTree, workplace } from '../support/processes/package-contents.ts';
import { HOSTS, mayBoot } from '../support/machines/two-machines.ts';
import { ManualPage } from '../support/manual-page.ts';

const PAGE = new ManualPage('setup/containers.md');
const [FIRST, REAL] = ['A pair in five minutes', 'Two machines and a witness'];
const IMAGE = `localhost/lockstep:${version}`;
const PACKAGES = [
  ...['docker.io', 'docker-compose', 'podman', 'podman-compose', 'aardvark-dns'],
  ...['dbus', 'curl', 'mosquitto-clients'],
];

type Engine = 'docker' | 'podman';

/** In Debian 12, Compose is a program of its own, and its `exec` needs -T without a terminal. */
const commandFor = (engine: Engine): string => `#!/bin/sh
[ "$1" = compose ] || exec /usr/bin/${engine} "$@"
shift
[ "$1" = exec ] && [ "$2" != -T ] && shift && set -- exec -T "$@"
[ "${engine} $1" != 'podman kill' ] || exec podman kill "lockstep_$2_1"
exec ${engine}-compose "$@"
`;

let imageFile = '';

/** Boots a machine that has the image file in /root, and on which `docker` runs the engine. */
async function boot(name: string, engine: Engine): Promise<DebianMachine> {
  const machine = await DebianMachine.boot({ name, packages: PACKAGES });
  await copyFile(imageFile, join(machine.root, 'root', basename(imageFile)));
  await writeFile(join(machine.root, 'usr/sbin/docker'), commandFor(engine), { mode: 0o755 });
  // The machine is itself a kind of container, and may have no controller that limits processes.
  await writeFile(join(machine.root, 'etc/containers/containers.conf'), '[containers]\npids_limit = 0\n');
  return machine;
}

const typed = (heading: string, number: number): string => PAGE.code(heading, number).join('\n');

/** Publishes numbered messages, and lists the acknowledged ones in a file. After a failure, it tries the other server. */
const publisher = (login: string, first: string, second: string): string => `rm -f enough; : >acknowledged
  (n=0; set -- '${first}' '${second}'; until [ -e enough ]; do n=$((n + 1))
    if timeout 3 mosquitto_pub $1 ${login} -q 1 -t load -m $n; then echo $n >>acknowledged; else set -- "$2" "$1"; fi
    sleep 0.05
  done; rm enough) >/dev/null 2>&1 &`;

/**
 * Runs `blow` while a client publishes, and checks that a durable session gets every acknowledged message.
 * `before`, `after`: the flags for the address of the active server.
 */
async function losesNothing(
  client: DebianMachine,
  { login, before, after }: Readonly<Record<'login' | 'before' | 'after', string>>,
  blow: () => Promise<unknown>,
): Promise<void> {
  const there = (command: string): Promise<string> => client.runOrThrow(`cd /root; ${command}`);
  const acknowledged = async (): Promise<string[]> => (await there('cat acknowledged')).match(/\d+/g) ?? [];
  const twentyMore = async (): Promise<void> => {
    const { length } = await acknowledged();
    await expect.poll(async () => (await acknowledged()).length).toBeGreaterThan(length + 20);
  };
  const reader = `mosquitto_sub ${login} -i reader -c -q 1 -t load`;
  await there(`${reader} ${before} -E`);
  await there(publisher(login, before, after));
  await twentyMore();
  await blow();
  await twentyMore();
  await there('touch enough; while [ -e enough ]; do sleep 0.05; done');
  await there(`mosquitto_pub ${after} ${login} -q 1 -t load -m last`);
  const received = await there(`: >got; ${reader} ${after} >got & until grep -q last got; do sleep 0.05; done
    kill $!; cat got`);
  expect(received.split('\n')).toEqual(expect.arrayContaining(await acknowledged()));
}

describe.runIf(mayBoot)('by the manual alone', { timeout: 600_000 }, () => {
  beforeAll(() => {
    const work = workplace();
    imageFile = makeImage(stagedTree(work), work, work, 1);
    return () => rm(work, { recursive: true });
  }, 1_800_000);

  describe.each(['docker', 'podman'] as const)('one machine with %s', (engine) => {
    let machine: DebianMachine;
    const there = (command: string): Promise<string> =>
      machine.runOrThrow(`set -e; cd /root/lockstep; ${command}`);
    const inspected = async (service: string, format: string): Promise<string> =>
      (await there(`docker inspect -f '${format}' lockstep_${service}_1`)).trim();
    const protectedAgain = (): Promise<string> =>
      there('docker compose exec secondary lockstep wait protected --for 2m');
    const login = '-h 127.0.0.1 -u ann -P "$(cat /root/password)"';

    beforeAll(async () => {
      machine = await boot('laptop', engine);
      return () => machine.end();
    }, 1_800_000);

    test('a new user gets a protected pair, and a message survives a kill', async () => {
      const steps = [1, 2, 3, 4, 5, 6].map((number) => typed(FIRST, number));
      const output = await machine.runOrThrow(
        `set -e; cd /root\n${steps.join('\n')}\necho "$PASSWORD" >../password`,
      );
      expect(output.match(/^secondary: protected/gm)).toHaveLength(2);
      expect(output).toContain('try/it hello');
      expect(output).toContain('https://localhost:8380/#in=');
      const page = await there('curl -sSik https://127.0.0.1:8380/');
      expect(page).toContain("connect-src 'self' https://localhost:8381;");
      expect(await there('docker logs lockstep_primary_1')).not.toContain(
        (await there('sed -n s/.*SECRET=//p .env')).trim(),
      );
    });

    test('all three containers are healthy, and no process runs as root', async () => {
      for (const service of ['primary', 'secondary', 'witness']) {
        await expect.poll(() => inspected(service, '{{.State.Health.Status}}')).toBe('healthy');
        const users = await there(`docker exec lockstep_${service}_1 ps -o user`);
        expect(new Set(users.trim().split(/\s+/))).toEqual(new Set(['USER', 'lockstep']));
      }
      expect(await there('docker compose exec primary lockstep container health')).toContain('PASSIVE');
    });

    test('doctor reports the witness on the same machine, and nothing else to repair', async () => {
      const output = await there('docker exec lockstep_primary_1 lockstep doctor || [ $? = 13 ]');
      expect(output.match(/^REPAIR.*/gm)).toEqual([
        expect.stringContaining("The witness runs on this server's"),
      ]);
    });

    test('nothing acknowledged is lost when the active container is killed', async () => {
      const places = { login, before: '-p 1884', after: '-p 1883' };
      await losesNothing(machine, places, () => there('docker compose kill secondary'));
      await there('docker compose start secondary');
      await protectedAgain();
    });

    test('a killed or frozen server is restarted inside its container, and leaves no zombies', async () => {
      const started = await inspected('primary', '{{.State.StartedAt}}');
      for (const blow of ['--kill', '--freeze'])
        expect(await there(`docker compose exec primary lockstep drill ${blow}`)).toContain('PASSED');
      expect(await inspected('primary', '{{.State.StartedAt}}')).toBe(started);
      await expect.poll(() => there('docker compose exec primary ps -o stat')).not.toMatch(/^Z/m);
    });

    test('SIGTERM stops the active container cleanly', async () => {
      await there('docker compose stop primary');
      expect(await inspected('primary', '{{.State.ExitCode}}')).toBe('0');
      expect(await there('docker logs lockstep_secondary_1')).toContain('it has stopped: SIGTERM received');
      await there('docker compose start primary');
      await protectedAgain();
    });

    test.runIf(engine === 'docker')(
      'an upgrade keeps data and settings, although every address changes',
      async () => {
        const address = (service: string): Promise<string> =>
          inspected(service, '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');
        await there('docker compose exec primary lockstep profiles set mqtt.topicLevelsMax=77');
        await there(
          `docker tag ${IMAGE} localhost/lockstep:next; sed -i 's/lockstep:[0-9].*/lockstep:next/' compose.yaml`,
        );
        await there(`${typed('Upgrade', 2)}\n${typed('Upgrade', 3)}`);
        for (const service of ['witness', 'secondary', 'primary']) {
          expect(await inspected(service, '{{.Config.Image}}')).toBe('localhost/lockstep:next');
          const former = await address(service);
          // Another container takes the address meanwhile.
          await there(`docker compose stop ${service}
          docker run -d --network lockstep_default ${IMAGE} /bin/sleep 3600
          docker compose start ${service}`);
          expect(await address(service)).not.toBe(former);
          await protectedAgain();
        }
        await there('docker compose exec secondary lockstep switchover --to primary');
        expect(await there(`mosquitto_sub ${login} -t try/it -C 1`)).toBe('hello\n');
        expect(await there('docker compose exec primary cat /etc/lockstep/primary/peer.yaml')).toMatch(
          /topicLevelsMax: "?77/,
        );
      },
    );

    test('a container without a profile, or with a directory of root, says what to do', async () => {
      expect(await machine.run(`docker run --rm ${IMAGE}`)).toEqual({
        code: 3,
        output: expect.stringContaining('[LS_CLI_NO_PROFILE]') as string,
      });
      expect(await machine.run(`docker run --rm -v /srv:/var/lib/lockstep ${IMAGE} witness serve`)).toEqual({
        code: 3,
        output: expect.stringContaining('chown -R 10001') as string,
      });
    });
  });

  test('two machines and a witness: nothing acknowledged is lost when a machine dies', async ({
    onTestFinished,
  }) => {
    const room = await persistentMachine(3_600);
    onTestFinished(room.end);
    const [primary, secondary, witness] = await Promise.all([
      boot('srv-a', 'docker'),
      boot('srv-b', 'docker'),
      boot('pi', 'docker'),
    ]);
    const running = new Set([primary, secondary, witness]);
    onTestFinished(
      async () => void (await Promise.all([...running].map((machine) => machine.end()))),
      120_000,
    );
    const follow = (machine: DebianMachine, number: number): Promise<string> =>
      machine.runOrThrow(`set -e; cd /root\n${typed(REAL, number)}`);
    const carry = (file: string, to: DebianMachine): Promise<void> =>
      copyFile(join(primary.root, 'root', file), join(to.root, 'root', file));
    createSwitch(room, plugged(primary.pid), plugged(secondary.pid));
    plug(room, 'witness', plugged(witness.pid));
    await primary.runOrThrow(`ip address add ${HOSTS.primary}/24 dev eth0`);
    await secondary.runOrThrow(`ip address add ${HOSTS.secondary}/24 dev eth0`);
    await witness.runOrThrow('ip address add 10.77.0.9/24 dev eth0');

    await Promise.all([...running].map((machine) => follow(machine, 1)));
    for (const number of [2, 3, 4]) await follow(primary, number);
    await carry('for-secondary.yaml', secondary);
    for (const file of ['for-witness.yaml', 'ca.crt']) await carry(file, witness);
    await follow(witness, 5);
    for (const number of [6, 3]) await follow(secondary, number);
    const [password = ''] = /^[a-z0-9]{20,}$/m.exec(await follow(primary, 7)) ?? [];

    // The certificate of `init` names the address, not the machine.
    const link = await primary.runOrThrow('docker exec lockstep lockstep web');
    expect(link).toContain(`https://${HOSTS.primary}:8380/`);
    await primary.runOrThrow('docker exec lockstep lockstep backup --output /var/lib/lockstep/today.backup');
    const health = "docker inspect -f '{{.State.Health.Status}}' lockstep";
    await expect.poll(() => secondary.runOrThrow(health)).toBe('healthy\n');
    const login = `-p 8883 --cafile ca.crt -u ann -P ${password}`;
    await losesNothing(
      witness,
      { login, before: `-h ${HOSTS.primary}`, after: `-h ${HOSTS.secondary}` },
      () => {
        // Without the cable, the other machines get no sign of the end.
        plugged(primary.pid).run('ip', 'link', 'set', 'eth0', 'down');
        running.delete(primary);
        return primary.end();
      },
    );
  });
});
