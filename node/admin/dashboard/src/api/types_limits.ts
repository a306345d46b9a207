// SPDX-License-Identifier: Apache-2.0
// What a user or an address uses of one limit.

export interface LimitUsage {
  scope: "user" | "address";
  name?: string;
  limit: string; // its key
  used: number;
  max: number;
  percent: number;
}
