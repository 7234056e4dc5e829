/** The components that pages are made of. Each has one style, defined in look.css. */
export { Button, Dialog, TextField, SearchField, Select, type DialogAction } from './controls.tsx';
export { TimelineChart, TimelineLegend, periodOf } from './day.tsx';
export { NumberTiles, type ChartPoint } from './numbers.tsx';
export { CommandButton } from './order.tsx';
export { EventRows, FactList, StateLabel, Card, DataTable, PageTitle, TwoColumns, type TableColumn } from './sheets.tsx';
export { PairIcon, VerdictBanner, VerdictBadge } from './verdict.tsx';
