/** Measures the ways in which JMS programs use a broker, with JmsShapes.java and ActiveMQ's client. */
import { join } from 'node:path';
import { ClientProcess } from '../../../test/support/processes/client-process.ts';
import type { Subject } from '../brokers.ts';
import { watch } from '../processes.ts';
import type { Point, Session } from '../session.ts';

export const ACTIVEMQ_JARS = '/usr/share/activemq/lib/*';

const SHAPES = `send-1 send-16 fill-16 drain listeners-16 connection-per-send consumer-per-receive request
  request-non-persistent queue-per-request non-persistent topic-to-10 1-MiB`.split(/\s+/);

/** These have their own program. */
const XA_SHAPES = ['xa-1', 'xa-16'];

export const shapePoints = (session: Session, subject: Subject): Point[] =>
  [SHAPES, XA_SHAPES].flatMap((shapes) => pointsOf(session, subject, shapes));

/** Starts the program. Returns a function that runs a shape in it, and fulfils with its rate. */
export function shapesProgram(
  session: Session,
  url: string,
): (shape: string, seconds: number) => Promise<number> {
  const command = ['java', '-cp', ACTIVEMQ_JARS, join(import.meta.dirname, 'JmsShapes.java'), url];
  const program = new ClientProcess(command, {}, (end) => session.closeLater(end));
  let runs = 0;
  return async (shape, seconds) => {
    runs += 1;
    const label = `run ${runs}: `;
    program.writeLine(`${runs} ${shape} ${seconds}`);
    await program.waitForLine(label);
    return Number(program.lines.findLast((line) => line.startsWith(label))?.slice(label.length));
  };
}

/** One program runs all these shapes, so that it stays warm. It starts with the first one that is measured. */
function pointsOf(session: Session, subject: Subject, shapes: readonly string[]): Point[] {
  const seconds = session.either(session.number('seconds'), 0.2);
  let program: ReturnType<typeof shapesProgram> | undefined;
  return shapes.map((shape) => ({
    name: `${subject.name}, shape ${shape}`,
    measure: async () => {
      program ??= shapesProgram(session, `tcp://127.0.0.1:${subject.openWirePort}`);
      const cost = watch(await subject.roles());
      return { figures: { delivered: await program(shape, seconds) }, processes: cost() };
    },
  }));
}
