/**
 * Manipulates a server's view for one scenario: it can see another share, or get damaged frames. Both use
 * plants (`verify/simulator/pair/plant.ts`), so the shipped parts are unaware of them.
 */
import type { ServerName } from '../../../src/base/index.ts';
import type { Frame } from '../../../src/core/pair/index.ts';
import type { Channel } from '../../../src/ports/index.ts';
import type { Plant } from '../../../src/verify/simulator/pair/plant.ts';
import { createSimArbiter } from '../../../src/verify/simulator/share/sim-arbiter.ts';
import { SimShare } from '../../../src/verify/simulator/share/sim-share.ts';

/** All bytes of a share, as in a snapshot of the file server. */
export type ShareCopy = Readonly<{ primary: Buffer | null; secondary: Buffer | null; mark: Buffer }>;

export const copyOfShare = ({ blocks, lockFile }: SimShare): ShareCopy => ({
  primary: blocks.primary === null ? null : Buffer.from(blocks.primary.bytes),
  secondary: blocks.secondary === null ? null : Buffer.from(blocks.secondary.bytes),
  mark: Buffer.from(lockFile.bytes),
});

/** Restores a snapshot in place. */
export function restoreShare(share: SimShare, copy: ShareCopy): void {
  for (const name of ['primary', 'secondary'] as const) {
    const bytes = copy[name];
    share.blocks[name] = bytes === null ? null : { bytes: Buffer.from(bytes) };
  }
  share.lockFile.bytes = Buffer.from(copy.mark);
  share.reliefs.clear();
}

export class Mounts {
  /** For each server, the share that its next process sees instead of the pair's. */
  readonly #others = new Map<ServerName, SimShare>();
  /** The next frame of entries for this server arrives damaged. */
  readonly #damaged = new Set<ServerName>();

  /** `copy`: null for an empty share. */
  mountOther(server: ServerName, like: SimShare, copy: ShareCopy | null): void {
    const other = new SimShare(like.settings);
    if (copy !== null) restoreShare(other, copy);
    this.#others.set(server, other);
  }

  mountOwn(server: ServerName): void {
    this.#others.delete(server);
  }

  damageNextEntries(to: ServerName): void {
    this.#damaged.add(to);
  }

  /** Combined with the clauses that a scenario leaves out. */
  plant(inner: Plant): Plant {
    return {
      ...inner,
      arbiter: (arbiter, machine, share) => {
        const other = this.#others.get(machine.name);
        if (other !== undefined)
          return createSimArbiter(other, machine.name, {
            lockLost: () => undefined,
            lockMoved: () => undefined,
          });
        return inner.arbiter?.(arbiter, machine, share) ?? arbiter;
      },
      channel: (channel, machine) => {
        const heard = inner.channel?.(channel, machine) ?? channel;
        return hearing(heard, (frame) => this.#arriving(machine.name, frame));
      },
    };
  }

  #arriving(server: ServerName, frame: Frame): Frame {
    if (frame.type !== 'entries' || !this.#damaged.delete(server)) return frame;
    const body = Buffer.from(frame.body);
    body.fill('?');
    return { ...frame, body };
  }
}

const hearing = (inner: Channel, arriving: (frame: Frame) => Frame): Channel => ({
  open: (events) => inner.open({ ...events, frame: (frame) => events.frame(arriving(frame)) }),
  send: (frame) => inner.send(frame),
  backlog: () => inner.backlog(),
  drop: (why) => inner.drop(why),
  close: () => inner.close(),
});
