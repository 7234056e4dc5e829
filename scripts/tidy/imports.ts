/** Checks the imports in src/ with dependency-cruiser. */
import { cruise } from 'dependency-cruiser';
import { directoryCycles } from './directory-cycles.ts';
import { IMPORT_RULES } from './import-rules.ts';
import type { Finding, Project } from './project.ts';

export async function forbiddenImports({ root }: Project): Promise<Finding[]> {
  const { output } = await cruise(
    ['src'],
    {
      baseDir: root,
      validate: true,
      ruleSet: { forbidden: [...IMPORT_RULES] },
      tsPreCompilationDeps: true,
      doNotFollow: { path: 'node_modules' },
      skipAnalysisNotInRules: true,
    },
    { exportsFields: ['exports'], conditionNames: ['import', 'node', 'default'] },
  );
  if (typeof output === 'string') throw new Error(`dependency-cruiser returned text: ${output}`);
  const violations = output.summary.violations.map(({ from, to, rule, cycle }) => ({
    file: from,
    line: 1,
    text: `imports ${cycle?.map(({ name }) => name).join(', ') ?? to}: ${IMPORT_RULES.find(({ name }) => name === rule.name)?.comment ?? rule.name}`,
  }));
  return [...violations, ...directoryCycles(output.modules)];
}
