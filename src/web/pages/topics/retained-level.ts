/** A hook that loads the level of the retained tree that the URL names. It does not poll, because each request is an event. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { ApiError, NoResponseError, post } from '../../api.ts';
import { asSentence } from '../../format.ts';
import { openItem } from '../../item-link.tsx';
import type { ResponseTo } from '../../responses.ts';
import { activeServer, route, serverAddress } from '../../state.ts';

export type Level = Extract<ResponseTo<'POST /retained'>, { kind: 'done' }>;

export type RetainedLevel = Readonly<{
  /** Null is the root. */
  topic: string | null;
  /** The first name of each page that the user has opened on this level. The last one is shown. */
  pages: readonly string[];
  /** Null until there is an answer for this topic. */
  level: Level | null;
  /** Why the last request failed; null if it succeeded. */
  why: string | null;
  showPages: (pages: readonly string[]) => void;
  refresh: () => void;
}>;

const RETRY_MS = 1_000;

export const topicLink = (topic: string | null): string =>
  topic === null ? '#topics' : `#topics/${topic.split('/').map(encodeURIComponent).join('/')}`;

export function useRetainedLevel(): RetainedLevel {
  // The empty branch has the topics that start with a slash.
  const topic = route.value === 'topics/' ? '' : openItem();
  const opened = useSignal<Pick<RetainedLevel, 'topic' | 'pages'>>({ topic, pages: [''] });
  const answer = useSignal<Pick<RetainedLevel, 'topic' | 'level' | 'why'>>({ topic, level: null, why: null });
  const round = useSignal(0);
  const pages = opened.value.topic === topic ? opened.value.pages : [''];
  const from = pages.at(-1) ?? '';
  const refresh = (): void => void (round.value += 1);
  useEffect(() => {
    let isWanted = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const fail = (why: string, isTemporary: boolean): void => {
      if (!isWanted) return;
      answer.value = { topic, level: answer.peek().topic === topic ? answer.peek().level : null, why };
      if (isTemporary) timer = setTimeout(refresh, RETRY_MS);
    };
    post('/retained', { topic, from }).then(
      (level) => {
        if (level.kind === 'done') {
          if (isWanted) answer.value = { topic, level, why: null };
        } else if (level.code === 'LS_ACCESS_ELSEWHERE') fail('Waiting for an active server …', true);
        else fail(asSentence(level.why), false);
      },
      (error: unknown) => {
        if (!(error instanceof ApiError || error instanceof NoResponseError)) throw error;
        if (error instanceof ApiError && error.code !== 'LS_ADMIN_SILENT')
          fail(asSentence(error.message), false);
        else fail('Waiting for an active server …', true);
      },
    );
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
    // A frozen server never answers, so a takeover repeats the request.
  }, [topic, from, round.value, activeServer.value, serverAddress.value]);
  const { level, why } = answer.value.topic === topic ? answer.value : { level: null, why: null };
  return { topic, pages, level, why, showPages: (next) => (opened.value = { topic, pages: next }), refresh };
}
