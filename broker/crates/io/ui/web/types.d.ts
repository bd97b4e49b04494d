// The types that the modules share in JSDoc, besides the generated ones in responses.d.ts.

/** `null` means unknown, and is never displayed as zero. */
type Measure = number | null;
type Tone = "accent" | "teal" | "orange" | "good" | "warning" | "bad" | "neutral";
type Tag = import("preact").VNode<any>;
type Content = Tag | string | false | null | undefined | Content[];

interface Session {
  user: string | null;
  name?: string;
  password: boolean;
  oidc: boolean;
  message?: string;
}

interface Routes { connect: { body: null; response: ConnectSummary } }

/** The response of `/api/connect` (see cli/src/commands/ui/connect.rs). */
interface ConnectSummary {
  connects: ConnectCluster[];
  connectors: ConnectorResource[];
  mirrors: ConnectorResource[];
  gaps: string[];
}

interface Readiness {
  name: string;
  is_ready: boolean;
  reason: string | null;
  message: string | null;
}

interface ConnectCluster extends Readiness { workers: Measure; ready_workers: Measure }

/** A KafkaConnector or a KafkaMirror. `origin` is the class or the source's address. */
interface ConnectorResource extends Readiness {
  connect: string;
  origin: string;
  lag: Measure;
  instances: Connector[];
}

interface Connector {
  name: string;
  state: string | null;
  running: Measure;
  failed: Measure;
  restarts: Measure;
  tasks: { id: number; state: string; worker: string; error?: string }[];
  config_errors: { field: string; message: string }[];
}

/** See `Problem` in client/src/cluster/problems/problem.rs. */
interface Problem {
  kind: string;
  severity: "outage" | "degraded" | "warning";
  brokers: number[];
  topics: string[];
  tenants: string[];
  partitions: number;
  summary: string;
  nextStep: string;
}

interface Generation { generation: number; startedMs: number }

/** The displayed fields of a broker's report. */
interface BackupStatus {
  enabled: boolean;
  lastComplete:
    Generation & { completedMs: number; logBytes: number; hasCredentials: boolean } | null;
  lastPartial: Generation & { staleCount: number; stalePartitions: string[] } | null;
  lastVerified: { verifiedMs: number } | null;
  running: Generation & { phase: string } | null;
  waitingFor: string[];
  unknownTopics: string[];
  error: string | null;
  verifyError: string | null;
  sweepError: string | null;
}

/** The displayed fields of a KafkaCluster's status. Older operators omit most of them. */
interface ClusterStatus {
  conditions?: { type: string; status: string; reason: string; message: string }[];
  nodes?: { id: number; pod: string; rack?: string; state: string; restart?: string }[];
  nodePools?: { replicas: number; updatedReplicas: number }[];
  plan?: {
    id: string;
    heldBy?: string;
    nextWindowTime?: string;
    actions?: {
      type: string; reason: string; nodes?: number[]; partitions?: number; bytes?: number;
    }[];
  };
  rollout?: {
    revision: string;
    phase: string;
    canary?: number;
    message?: string;
    startTime: string;
    durationSeconds?: number;
    probes: number;
    failedProbes: number;
    longestWaitMilliseconds: number;
  };
  balancing?: {
    imbalance: { replicas: number; leaders: number; bytes: number; traffic?: number };
    proposedMoves: number;
    proposedBytes: number;
  };
  moves?: {
    active: number; pending: number; bytesLeft: number; throttle?: number;
    estimatedSeconds?: number;
  };
}
