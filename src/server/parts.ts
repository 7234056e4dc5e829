/** Lists the parts of a running server that operators' orders use. */
import type { Clock, Log } from '../base/index.ts';
import type { Certificates } from '../io/net/index.ts';
import type { Profile } from '../profile/index.ts';
import type { ForwardDesk } from '../runtime/forwards/index.ts';
import type { SharedNotes } from '../runtime/notes/index.ts';
import type { Repositories } from '../runtime/repositories/index.ts';
import type { Server } from '../runtime/server/index.ts';
import type { TriggerDesk } from '../runtime/triggers/index.ts';
import type { ClientWaits } from './clients/client-waits.ts';
import type { UserRemoval } from './clients/user-removal.ts';
import type { OpenDoctor } from './doctor/index.ts';
import type { NoteChanges } from './note-changes.ts';
import type { AccessBatches } from './operators/access-batches.ts';
import type { OperatorDesk } from './operators/operator-desk.ts';
import type { ProfileCall, ProfileThread } from './settings/profile-thread.ts';
import type { ServerServices } from './services/services.ts';
import type { Chronicle } from './watch/chronicle.ts';
import type { OwnStanding } from './watch/own-standing.ts';
import type { PairEvents } from './watch/pair-events.ts';
import type { DropWatch } from './watch/drop-watch.ts';
import type { QueueWatch } from './watch/queue-watch.ts';
import type { TakeoverWatch } from './watch/takeover-watch.ts';
import type { Trends } from './watch/trends.ts';
import type { PairWatch } from './web/pair-watch.ts';
import type { Passes } from './web/passes.ts';

export type ServerParts = Pick<
  Server,
  'broker' | 'replication' | 'connections' | 'declarations' | 'drops' | 'pair'
> &
  Readonly<{
    profile: Profile;
    /** The file from which it was read, with changes for the next start. */
    profileFile: Pick<ProfileThread, ProfileCall>;
    standing: OwnStanding;
    takeovers: TakeoverWatch;
    events: PairEvents;
    trends: Trends;
    notes: SharedNotes;
    changes: NoteChanges;
    chronicle: Chronicle;
    queues: Pick<QueueWatch, 'longest'>;
    dropWatch: Pick<DropWatch, 'dropped' | 'flush'>;
    services: ServerServices;
    forwards: ForwardDesk;
    repositories: Repositories;
    triggers: TriggerDesk;
    operators: OperatorDesk;
    passes: Passes;
    watch: PairWatch;
    clientWaits: Pick<ClientWaits, 'ofEach' | 'summary'>;
    removal: UserRemoval;
    batches: AccessBatches;
    doctor: OpenDoctor;
    /** Empty if no listener uses TLS. */
    certificates: readonly Certificates[];
    /**
     * True if a service manager or `scripts/server.sh --daemon` starts this server again when it exits for a restart.
     */
    isStartedAgain: boolean;
    /** Stops this server cleanly. `again`: it exits so that it is started again. */
    stop: (why: string, again: boolean) => Promise<void>;
    clock: Clock;
    log: Log;
  }>;
