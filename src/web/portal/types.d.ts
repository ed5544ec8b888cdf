// Types that several modules share. Of the APIs' objects, only the members that the portal reads.

type View = import('/--portal/lib/preact.js').ComponentChildren;
type IconName = import('./icons.js').IconName;
type Values = Record<string, string>;
type Progress = (text: string) => void;

interface Load<T> { data?: T; error?: Error }

interface Session {
  account: string; user?: string; operator: boolean; datacenter: string; quorum: boolean;
  /** The operator who acts as this account. */
  actor?: string;
}

/** `path` is what follows the page's name in the address. */
interface PageProps { session: Session; path: string[] }

interface Field {
  name: string;
  label: string;
  type?: 'select' | 'lines' | 'checkbox' | 'file' | 'password' | 'number';
  /** Values, or [value, label]: the choices of a select, otherwise suggestions. */
  options?: (string | string[])[];
  value?: string;
  placeholder?: string;
  help?: string;
  required?: boolean;
  half?: boolean;
  when?: (values: Values) => boolean;
}

interface Action {
  title: string;
  /** Labels the button that confirms; by default the title's first word does. */
  verb?: string;
  text?: string;
  warning?: string;
  /** The action that a user's rule must allow. Without one, only the account itself may. */
  needs?: string;
  /** What it will do. It is shown first, and `run` gets it as the value "plan". */
  plan?(values: Values): Promise<string>;
  danger?: boolean;
  fields?: Field[];
  command(values: Values): string;
  /** `file` is that of the field named "file". */
  run(values: Values, progress: Progress, file: File): Promise<unknown>;
  /** Keeps the dialog open to show the response. */
  result?(response: unknown): View;
}

type Limits = Record<string, number>;

interface Transfer { state: string; error: string; switched: boolean; bytes_done: number; bytes_total: number }

interface Move extends Transfer {
  id: string; name: string; account: string; source: string; source_name: string;
  target_name: string; created: string; held: boolean; waiting?: string;
  volumes: Values | null; containers: Values | null;
}

interface Restore extends Transfer { installed: boolean; unkept?: string; notes: string[] | null }

interface Machine {
  id: string; name: string; state: string; error?: string; image: string; package: string;
  memory: number; disk: number; ips: string[]; primaryIp?: string; dns_names?: string[];
  created: string; docker?: boolean; firewall_enabled: boolean; deletion_protection: boolean;
  condition?: string; compute_node_name?: string; published_ports?: string[];
  type: string; tags: Record<string, unknown>; metadata: Record<string, unknown>;
}

interface Container {
  Id: string; Path: string; Args: string[] | null; RestartCount: number;
  Node?: { Name: string };
  State: {
    Running: boolean; Paused: boolean; OOMKilled: boolean; ExitCode: number; StartedAt: string;
    Health?: { Status: string };
  };
  Config: { Image: string; Tty: boolean };
  HostConfig: { Runtime: string; RestartPolicy: { Name: string } };
  Mounts: { Name?: string; Source: string; Destination: string }[] | null;
  NetworkSettings: {
    Ports: Record<string, { HostIp: string; HostPort: string }[] | null> | null;
    Networks: Record<string, { IPAddress: string }> | null;
  };
}

/** One instance as both APIs show it. */
interface Instance { machine: Machine; container: Container }

interface ListedContainer extends Pick<Container, 'Id' | 'Mounts' | 'NetworkSettings'> {
  Names: string[]; ImageID: string; State: string; Labels: Values | null;
}

interface TaskSpec {
  ContainerSpec: {
    TTY?: boolean;
    Image: string;
    Secrets?: { SecretID: string; SecretName: string }[];
    Configs?: { ConfigID: string; ConfigName: string }[];
  };
  Placement?: { Constraints?: string[] };
  ForceUpdate?: number;
}

interface Service {
  ID: string; Version: { Index: number }; CreatedAt: string; UpdatedAt: string;
  Spec: {
    Name: string; Labels?: Values; TaskTemplate: TaskSpec;
    Mode: { Replicated?: { Replicas: number } };
  };
  PreviousSpec?: Service['Spec'];
  Endpoint: { Ports?: { Protocol: string; TargetPort: number; PublishedPort?: number }[] };
  UpdateStatus?: { State: string; Message: string };
  JobStatus?: object;
  ServiceStatus: { RunningTasks: number; DesiredTasks: number; CompletedTasks: number };
}

interface CloudImage { id: string; name: string; version: string }
interface CloudPackage { name: string; memory: number; disk: number; default: boolean }

interface Network {
  Id: string; Name: string; Internal: boolean; Created: string;
  IPAM: { Config: { Subnet: string; Gateway?: string }[] | null };
}

interface Price { package: string; from: string; running: string; stopped: string }
interface Prices { currency: string; prices: Price[] | null }

interface NodeStatus {
  id: string; name: string; state: string; availability: string; role: string;
  problem?: string; planned?: string; group?: string; stale: boolean;
  os: string; kernel: string; arch: string; quotas: boolean; server: number;
  cpus: number; cpu_given_nano: number; memory: number; memory_free: number; memory_given: number;
  disk: number; disk_free: number; containers: number; running: number;
  disks?: {
    raid: string; wanted: number; active: number; percent: number; errors: number;
    members: { disk: string; state: string }[] | null;
  };
}

interface MachineDisk { id: string; name: string; model: string; bytes: number; use: string }

interface Loss { time: string; kind: string; name: string; account: string; text: string }
interface Problem { severity: string; kind: string; name: string; account: string; text: string }

interface Status {
  quorum: boolean; datacenter: string; accounts: number; nodes: NodeStatus[];
  state: { leader_server: number; voters: number };
  problems: Problem[];
  losses?: Loss[];
}

interface Placement {
  id: string; name: string; account: string; node: string; state: string; package: string;
  memory: number;
}

declare module '*/lib/xterm.js' { export * from '@xterm/xterm'; }
declare module '*/lib/xterm-fit.js' { export { FitAddon } from '@xterm/addon-fit'; }
