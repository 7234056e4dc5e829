/** The components that pages are made of. Each has one style, defined in styles.css. */
export { Button, Checkbox, Dialog, TextArea, TextField, SearchField, Select } from './controls.tsx';
export { TimelineChart, TimelineLegend, periodOf } from './timeline.tsx';
export { filterList, MessageDetails, MessagePreview } from './message.tsx';
export { Chart, type Timeline } from './chart.tsx';
export { NumberTiles } from './numbers.tsx';
export { CommandButton } from './command-button.tsx';
export {
  EventRows,
  FactList,
  StateLabel,
  Card,
  DataTable,
  PageTitle,
  TwoColumns,
  type TableColumn,
} from './tables.tsx';
export { VerdictBanner, VerdictBadge } from './verdict.tsx';
export { NameText } from './name-text.tsx';
