/** The pages other than Now and Manual, by their names in the menu. Browsers load this file and its imports after Now. */
import type { JSX } from 'preact';
import type { PageName } from '../menu.ts';
import { AccessPage } from './access.tsx';
import { AlertsPage } from './alerts.tsx';
import { ClientsPage } from './clients.tsx';
import { ExchangesPage } from './exchanges.tsx';
import { ForwardsPage } from './forwards.tsx';
import { HistoryPage } from './history.tsx';
import { QueuesPage } from './queues.tsx';
import { ServicesPage } from './services.tsx';
import { SettingsPage } from './settings.tsx';
import { TopicsPage } from './topics.tsx';

export const OTHER_PAGES: Readonly<Record<Exclude<PageName, 'now' | 'manual'>, () => JSX.Element>> = {
  clients: ClientsPage,
  queues: QueuesPage,
  exchanges: ExchangesPage,
  forwards: ForwardsPage,
  topics: TopicsPage,
  services: ServicesPage,
  alerts: AlertsPage,
  history: HistoryPage,
  settings: SettingsPage,
  access: AccessPage,
};

export { pollStates } from './poll-states.ts';
