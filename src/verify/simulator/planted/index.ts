/** Deliberate bugs that the checkers must catch. A checker that can't fail proves nothing. */
export { noScenario, type FaultScenario } from './scenario.ts';
export { PLANT_NAMES, PLANTED, type PlantedBug, type PlantName } from './table.ts';
