// SPDX-License-Identifier: Apache-2.0
// The messages of one topic.

export interface TopicMessage {
  id: string;
  at: string;
  qos: number;
  retain: boolean;
  payload_size: number;
  payload: string; // base64; only the beginning of a large one
  clientid?: string;
  username?: string;
}

export interface TopicMessages {
  data: TopicMessage[]; // the oldest first
  cursor: string;
  messages: number;
}
