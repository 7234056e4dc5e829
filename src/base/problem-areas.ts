/** The areas and severities of open problems, as the API, events and metrics name them. */

export const PROBLEM_AREAS = [
  'pair',
  'store',
  'queue',
  'forward',
  'service',
  'address',
  'repository',
  'directory',
  'certificate',
  'profile',
  'alert',
  'archive',
] as const;
export const PROBLEM_SEVERITIES = ['warning', 'critical'] as const;
