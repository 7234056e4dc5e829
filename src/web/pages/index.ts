/** The pages, in the order of the menu. */
import type { JSX } from 'preact';
import { AccessPage } from './access.tsx';
import { ClientsPage } from './clients.tsx';
import { HistoryPage } from './history.tsx';
import { NowPage } from './now.tsx';
import { ServicesPage } from './services.tsx';
import { SettingsPage } from './settings.tsx';

export type WebPage = Readonly<{ name: string; title: string; show: () => JSX.Element }>;

export const WEB_PAGES: readonly WebPage[] = [
  { name: 'now', title: 'Now', show: NowPage },
  { name: 'clients', title: 'Clients', show: ClientsPage },
  { name: 'services', title: 'Services', show: ServicesPage },
  { name: 'history', title: 'History', show: HistoryPage },
  { name: 'settings', title: 'Settings', show: SettingsPage },
  { name: 'access', title: 'Access', show: AccessPage },
];
