// SPDX-License-Identifier: Apache-2.0
export const topicPath = (topic: string): string => `/topics/${encodeURIComponent(topic)}`;
