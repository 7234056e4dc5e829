// Lint rules: typescript-eslint's strict, type-checked set. Each exception has a comment with its reason.
import tseslint from 'typescript-eslint';

const CLOCK = 'Use the Clock port.';
const RANDOM = 'Use the Random port.';
const NO_STAR_EXPORT = {
  selector: 'ExportAllDeclaration',
  message: 'List the names that an index.ts exports.',
};
// With an argument, it does not read the clock.
const NO_CURRENT_DATE = { selector: 'NewExpression[callee.name="Date"][arguments.length=0]', message: CLOCK };
const NO_WAITING = {
  selector: ':function[async=true], AwaitExpression',
  message: 'Nothing waits in the core. Return effects, and let the runtime execute them.',
};
const CORE = ['src/base/**', 'src/core/**', 'src/features/*/core/**', 'src/features/*/options.ts'];
const RUNTIME = ['src/runtime/**', 'src/features/*/runtime/**'];

/** Metaphors that must not name a type. docs/internals/architecture.md has the words to use. */
const RETIRED_NAMES = `
  Absentees Chronicle Companion Conversation Dealer Desk Entrance FarSide Farewell Guesses Half Happening Lent Lookout
  Misfortune Mortal Passes Rivals Roster Sight Standing Stock Surroundings Taker Trouble Turnstile
`
  .trim()
  .split(/\s+/);

export default tseslint.config(
  { ignores: ['dist/**', 'run/**', 'node_modules/**'] },
  {
    files: ['**/*.ts', '**/*.tsx'],
    extends: [...tseslint.configs.strictTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      // Messages may include numbers without an explicit conversion.
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      // `return this.tell(fact)` at the end of a case reads better than two lines, and returns nothing either way.
      '@typescript-eslint/no-confusing-void-expression': 'off',
      // Allows `while (true)` for loops that exit from their body.
      '@typescript-eslint/no-unnecessary-condition': ['error', { allowConstantLoopConditions: true }],
      // Ports have asynchronous signatures, but a simulated port may have nothing to await.
      '@typescript-eslint/require-await': 'off',
    },
  },
  {
    // Tests are linted without type information. Their rules need only the syntax, and this is much faster.
    files: ['test/**'],
    extends: [tseslint.configs.disableTypeChecked],
    languageOptions: { parserOptions: { projectService: false } },
  },
  {
    files: ['src/**'],
    rules: { 'no-restricted-syntax': ['error', NO_STAR_EXPORT], 'id-denylist': ['error', ...RETIRED_NAMES] },
  },
  {
    // The simulator runs this code with its own time and random numbers.
    files: [...CORE, ...RUNTIME],
    rules: {
      'no-restricted-globals': [
        'error',
        { name: 'process', message: 'Take what is needed as a parameter.' },
        { name: 'crypto', message: RANDOM },
        ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'performance'].map((name) => ({
          name,
          message: CLOCK,
        })),
      ],
      'no-restricted-properties': [
        'error',
        { object: 'Date', property: 'now', message: CLOCK },
        { object: 'Math', property: 'random', message: RANDOM },
      ],
      'no-restricted-syntax': ['error', NO_STAR_EXPORT, NO_CURRENT_DATE],
    },
  },
  { files: CORE, rules: { 'no-restricted-syntax': ['error', NO_STAR_EXPORT, NO_CURRENT_DATE, NO_WAITING] } },
);
