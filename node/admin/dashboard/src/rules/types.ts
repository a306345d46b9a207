// SPDX-License-Identifier: Apache-2.0
// What the API tells of rules, connectors, and the trees of statements.

export interface Republish {
  topic: string;
  payload?: string;
  qos?: number | string;
  retain?: boolean | string;
  cross_tenant?: boolean;
}
export type RuleAction = string | { function: string; args?: Partial<Republish> & Record<string, unknown> };
export interface Rule {
  id: string;
  name?: string;
  sql: string;
  enable: boolean;
  description?: string;
  actions: RuleAction[];
  from?: string[];
  origin?: string; // config: it stands in the configuration file
  fault?: string; // why this node does not run it
  created_at?: string;
  last_modified_at?: string;
}
export type RuleWritten = Pick<Rule, "id"> & Partial<Pick<Rule, "name" | "sql" | "enable" | "description" | "actions">>;
export interface RuleMetrics {
  metrics: Record<string, number>;
}
export interface Failure {
  at: string;
  node: string;
  reason: string;
  count: number;
  action?: string; // none: the statement has failed
  topic?: string;
  clientid?: string;
}
// An action whose messages wait, because its server takes none.
export interface Stall {
  action: string;
  node: string;
  queuing: number;
  reason: string;
}
export interface RuleHealth extends RuleMetrics {
  last_failures: Failure[];
  stalled_actions: Stall[];
}
// A real message, as a rule sees it.
export interface HeardMessage {
  timestamp: number;
  topic: string;
  payload_base64: string;
  qos?: number;
  publish_received_at?: number;
  pub_props?: Record<string, unknown>;
  clientid?: string;
  username?: string;
}
export interface Connector {
  type: string;
  name: string;
  enable?: boolean;
  url?: string;
  headers?: Record<string, string>;
  status?: string;
  status_reason?: string;
  [rest: string]: unknown;
}
export interface ServerAction {
  type: string;
  name: string;
  connector: string;
  enable?: boolean;
  status?: string;
  status_reason?: string;
  parameters: { method?: string; path?: string; headers?: Record<string, string>; body?: string } & Record<string, unknown>;
  [rest: string]: unknown;
}

export interface RuleEvent {
  event: string; // what stands in FROM
  title: { en: string; zh: string };
  description: { en: string; zh: string };
  columns: string[];
  test_columns: Record<string, [unknown, string]>;
  sql_example: string;
}
export interface RuleFunction {
  name: string;
  group: string;
  usage: string;
  description: string;
}

// from and to count characters; the page works with the units of its strings: see inUnits().
export interface Place {
  from: number;
  to: number;
}
export type Step = string | number | { named?: string; range?: [number, number]; append?: boolean };
export interface Expr extends Place {
  kind: string;
  value?: unknown;
  path?: Step[];
  name?: string;
  op?: string;
  args?: Expr[];
}
export interface Item extends Place {
  expr?: Expr; // none: *
  as?: Step[];
}
export interface Tree {
  kind: "select" | "foreach";
  items: Item[];
  do?: Item[];
  incase?: Expr;
  sources: (Place & { name: string })[];
  where?: Expr;
}

export interface Condition extends Place {
  is_true: boolean | null; // null: it fails
  values: { value?: unknown }[]; // without value: it is missing
}
export interface Outcome {
  outcome: "matched" | "filtered" | "failed" | "source";
  why?: string;
  result?: unknown;
  missing?: string[];
  texts?: (string | null)[][]; // of each result, in the order of the templates
  conditions: Condition[];
}

// A text with ${..}, and what its values have to be escaped for.
export interface Template {
  text: string;
  as: "text" | "url" | "form" | "json" | "payload";
}

// An event to try a rule on: a message that came, or one that somebody has typed.
export type Sample = { event_type?: string; topic?: string; payload?: string } & Record<string, unknown>;
export interface Explained {
  tree?: Tree;
  outcomes: Outcome[];
  problem?: Place & { message: string };
}
