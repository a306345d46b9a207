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

// A job of a backlog, or a dead letter.
export interface Job extends Omit<TopicMessage, "id"> {
  topic: string;
  attempts: number;
  reason?: string; // of a dead letter, as the next two
  worker?: string;
  failed_at?: string;
  properties: {
    payload_format_indicator?: number;
    message_expiry_interval?: number;
    content_type?: string;
    response_topic?: string;
    correlation_data?: string; // base64
    user_properties?: { key: string; value: string }[];
  };
}
