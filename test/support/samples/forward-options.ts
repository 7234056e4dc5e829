/** Options of forwards for tests. */
import { forwardsOption, type Forward } from '../../../src/features/forwards/options.ts';
import type { ForwardTarget } from '../../../src/features/forwards/ports.ts';

/** The parts of a section that a test sets. */
type Some<T> = {
  readonly [K in keyof T]?: T[K] extends readonly unknown[] | string | number ? T[K] : Some<T[K]>;
};

type Tree = Readonly<Record<string, unknown>>;

const isTree = (value: unknown): value is Tree =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const defaultsOf = (tree: Tree): Tree =>
  Object.fromEntries(
    Object.entries(tree).map(([key, one]) => [
      key,
      isTree(one) && typeof one['kind'] !== 'string' ? defaultsOf(one) : (one as Tree)['default'],
    ]),
  );

const merged = (base: Tree, more: Tree): Tree =>
  Object.fromEntries(
    Object.keys({ ...base, ...more }).map((key) => {
      const [old, set] = [base[key], more[key]];
      return [key, isTree(old) && isTree(set) ? merged(old, set) : (set ?? old)];
    }),
  );

/** A forward with the defaults of the profile. */
export const forwardWith = (more: Some<Forward> = {}): Forward =>
  merged(defaultsOf(forwardsOption.of), more) as Forward;

export const targetAt = (address: string, more: Some<Forward> = {}, name = 'f'): ForwardTarget => ({
  name,
  address,
  forward: forwardWith({ from: ['#'], to: [address], ...more }),
});
