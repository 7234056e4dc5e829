/** Bugs in the notes of the trail. Source: docs/operate/trace.md. */
import type { NoteKind } from '../../../core/broker/index.ts';
import type { Plant } from '../pair/plant.ts';

const NEEDS = { hasTrail: true, hasQueues: true } as const;

/** `instead`: null leaves the note out. */
const noting = (kind: NoteKind, instead: NoteKind | null) => (): Plant => ({
  opened: ({ broker: { trail } }) => {
    if (trail === null) return;
    const note = trail.note.bind(trail);
    trail.note = (given, ...rest) => {
      const written = given === kind ? instead : given;
      if (written !== null) note(written, ...rest);
    };
  },
});

export const TRAIL_BUGS = {
  releaseNotedAsAcknowledgement: {
    description: 'the trail takes a lost consumer for one that has acknowledged (docs/operate/trace.md)',
    plant: noting('released', 'acknowledged'),
    ...NEEDS,
  },
  deliveryNotNoted: {
    description: 'the trail has no deliveries (docs/operate/trace.md)',
    plant: noting('delivered', null),
    ...NEEDS,
  },
  outcomeNotNoted: {
    description: 'a message is removed without its outcome in the trail (docs/operate/trace.md)',
    plant: noting('acknowledged', null),
    ...NEEDS,
  },
} as const;
