/** The page Topics: the topics in use, the tree of retained messages, a watch of a filter, and a form for test messages. */
import type { JSX } from 'preact';
import { Card, PageTitle, TwoColumns } from '../components/index.ts';
import { whyForbidden } from '../session.ts';
import { SendersCard } from './client-traffic.tsx';
import { PublishCard } from './topics/publish.tsx';
import { useRetainedLevel } from './topics/retained-level.ts';
import { RetainedTopicCard } from './topics/retained-topic.tsx';
import { RetainedTreeCard } from './topics/retained-tree.tsx';
import { UsedTopicsCard } from './topics/used-topics.tsx';
import { WatchCard } from './topics/watch.tsx';

export function TopicsPage(): JSX.Element {
  const why = whyForbidden('decide');
  if (why === null) return <Topics />;
  return (
    <>
      <PageTitle title="Topics" />
      <Card>
        <p>This page shows, publishes and deletes the plant's messages. {why}</p>
      </Card>
    </>
  );
}

function Topics(): JSX.Element {
  const tree = useRetainedLevel();
  return (
    <>
      <PageTitle title="Topics" aside="The event log records what you browse, watch, publish and delete." />
      {tree.topic === null ? <UsedTopicsCard /> : <SendersCard key={tree.topic} topic={tree.topic} />}
      <TwoColumns>
        <RetainedTreeCard tree={tree} />
        <RetainedTopicCard tree={tree} />
      </TwoColumns>
      <TwoColumns>
        <WatchCard />
        <PublishCard onRetained={tree.refresh} />
      </TwoColumns>
    </>
  );
}
