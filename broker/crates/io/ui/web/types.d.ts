// The server's responses (see src/summary.rs) and the types that the modules share in JSDoc.

/** `null` means unknown, and is never displayed as zero. */
type Measure = number | null;
type Section = "offsets" | "sizes" | "groups" | "moves" | "status" | "quorum";
type Tone = "accent" | "teal" | "orange" | "good" | "warning" | "bad" | "neutral";
type Content = Node | string | false | null | undefined | Content[];

interface Session { user: string | null; password: boolean; oidc: boolean; message?: string }

interface Features {
  actions: string[];
  managed: { cluster: string; namespace: string } | null;
  registry: boolean;
}

interface Health { partitions: number; offline: number; under_replicated: number; is_stale?: true }

interface Cluster {
  name: string;
  controller: number | null;
  brokers: Broker[];
  topics: Topic[];
  groups: Group[];
  moves: Move[];
  health: Health;
  problems: string[];
  is_truncated: boolean;
  status: ClusterStatus | null;
  gaps: Partial<Record<Section, string>>;
}

interface Broker {
  id: number;
  is_online: boolean;
  address: string | null;
  rack: string | null;
  volume_used: Measure;
  replicas: number;
  leaders: number;
  out_of_sync: number;
  bytes: Measure;
  record_rate: Measure;
}

interface Topic extends Health {
  name: string;
  is_internal: boolean;
  replication_factor: Measure;
  records: Measure;
  bytes: Measure;
  record_rate: Measure;
  byte_rate: Measure;
}

interface Group {
  name: string;
  state: string;
  members: Measure;
  topics: [name: string, lag: Measure][];
  lag: Measure;
  commit_rate: Measure;
}

interface Placement {
  index: number;
  leader: number | null;
  replicas: number[];
  isr: number[];
  adding: number[];
  removing: number[];
  bytes: Measure;
}

interface Partition extends Placement { start: Measure; end: Measure; record_rate: Measure }
interface Move extends Placement { topic: string; bytes_copied: Measure }
interface Offset { topic: string; index: number; committed: Measure; end: Measure; lag: Measure }
interface Member { id: string; client: string; host: string; partitions: [string, number][] }
interface SchemaVersion { version: number; id: number; format: string }

interface SubjectList {
  subjects: { name: string; latest: SchemaVersion | null }[];
  left_out: number;
}

interface SubjectDetail extends SchemaVersion {
  versions: number[];
  compatibility: string | null;
  text: string;
  references: [name: string, subject: string, version: number][];
}

/** The response of `/api/connect` (see cli/src/ui/connect.rs). */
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

/** With a `schema_id` and no `error`, the text is decoded JSON. */
interface Excerpt {
  text: string;
  is_hex: boolean;
  left_out: number;
  schema_id?: number | string;
  format?: string;
  error?: string;
}

interface KafkaRecord {
  partition: number;
  offset: number;
  timestamp_ms: number;
  key: Excerpt | null;
  value: Excerpt | null;
  headers: [Excerpt, Excerpt | null][];
  headers_left_out: number;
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
