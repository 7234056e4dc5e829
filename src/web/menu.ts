/** The menu: the pages with their titles, in order. pages/index.ts has the code of each. */
export const WEB_PAGES = [
  { name: 'now', title: 'Now' },
  { name: 'clients', title: 'Clients' },
  { name: 'queues', title: 'Queues' },
  { name: 'exchanges', title: 'Exchanges' },
  { name: 'forwards', title: 'Forwards' },
  { name: 'topics', title: 'Topics' },
  { name: 'services', title: 'Services' },
  { name: 'alerts', title: 'Alerts' },
  { name: 'history', title: 'History' },
  { name: 'settings', title: 'Settings' },
  { name: 'access', title: 'Access' },
  { name: 'manual', title: 'Manual' },
] as const;

export type PageName = (typeof WEB_PAGES)[number]['name'];
