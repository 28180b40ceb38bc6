// Generated from ../etcd.proto by `npm run generate`.

export interface RangeRequest {
  key?: Uint8Array | string;
  range_end?: Uint8Array | string;
  limit?: string | number;
  revision?: string | number;
  sort_order?: "NONE" | "ASCEND" | "DESCEND";
  sort_target?: "KEY" | "VERSION" | "CREATE" | "MOD" | "VALUE";
  serializable?: boolean;
  keys_only?: boolean;
  count_only?: boolean;
}

export interface RangeResponse {
  header: ResponseHeader;
  kvs: KeyValue[];
  more: boolean;
  count: string;
}

export interface ResponseHeader {
  cluster_id: string;
  member_id: string;
  /** Revision of the store when the request was applied. */
  revision: string;
  raft_term: string;
}

export interface KeyValue {
  key: Buffer;
  create_revision: string;
  mod_revision: string;
  version: string;
  value: Buffer;
  /** "0" for none. */
  lease: string;
}

export interface TxnRequest {
  compare?: readonly Compare[];
  success?: readonly RequestOp[];
  failure?: readonly RequestOp[];
}

export interface Compare {
  result?: "EQUAL" | "GREATER" | "LESS" | "NOT_EQUAL";
  target?: "VERSION" | "CREATE" | "MOD" | "VALUE" | "LEASE";
  key?: Uint8Array | string;
  version?: string | number;
  create_revision?: string | number;
  mod_revision?: string | number;
  value?: Uint8Array | string;
  lease?: string | number;
}

export interface RequestOp {
  request_range?: RangeRequest;
  request_put?: PutRequest;
  request_delete_range?: DeleteRangeRequest;
  request_txn?: TxnRequest;
}

export interface PutRequest {
  key?: Uint8Array | string;
  value?: Uint8Array | string;
  lease?: string | number;
  prev_kv?: boolean;
}

export interface DeleteRangeRequest {
  key?: Uint8Array | string;
  range_end?: Uint8Array | string;
  prev_kv?: boolean;
}

export interface TxnResponse {
  header: ResponseHeader;
  succeeded: boolean;
  responses: ResponseOp[];
}

export interface ResponseOp {
  response_range?: RangeResponse;
  response_put?: PutResponse;
  response_delete_range?: DeleteRangeResponse;
  response_txn?: TxnResponse;
}

export interface PutResponse {
  header: ResponseHeader;
  prev_kv: KeyValue | null;
}

export interface DeleteRangeResponse {
  header: ResponseHeader;
  deleted: string;
  prev_kvs: KeyValue[];
}

export interface CompactionRequest {
  revision?: string | number;
  physical?: boolean;
}

export interface CompactionResponse {
  header: ResponseHeader;
}

export interface WatchRequest {
  create_request?: WatchCreateRequest;
  cancel_request?: WatchCancelRequest;
  progress_request?: WatchProgressRequest;
}

export interface WatchCreateRequest {
  key?: Uint8Array | string;
  range_end?: Uint8Array | string;
  start_revision?: string | number;
  progress_notify?: boolean;
  prev_kv?: boolean;
  /** Chosen by the client; unique in its stream. */
  watch_id?: string | number;
  fragment?: boolean;
}

export interface WatchCancelRequest {
  watch_id?: string | number;
}

export interface WatchProgressRequest {
}

export interface WatchResponse {
  header: ResponseHeader;
  /** "-1" in the answer to a progress request. */
  watch_id: string;
  created: boolean;
  canceled: boolean;
  /** Not "0" where the watch was canceled since its revisions are gone. */
  compact_revision: string;
  cancel_reason: string;
  fragment: boolean;
  events: Event[];
}

export interface Event {
  type: "PUT" | "DELETE";
  kv: KeyValue;
  prev_kv: KeyValue | null;
}

export interface LeaseGrantRequest {
  TTL?: string | number;
  ID?: string | number;
}

export interface LeaseGrantResponse {
  header: ResponseHeader;
  ID: string;
  TTL: string;
  error: string;
}

export interface LeaseRevokeRequest {
  ID?: string | number;
}

export interface LeaseRevokeResponse {
  header: ResponseHeader;
}

export interface LeaseKeepAliveRequest {
  ID?: string | number;
}

export interface LeaseKeepAliveResponse {
  header: ResponseHeader;
  ID: string;
  /** Seconds; 0 or less where the lease does not exist. */
  TTL: string;
}

export interface MemberAddRequest {
  peerURLs?: readonly string[];
  isLearner?: boolean;
}

export interface MemberAddResponse {
  header: ResponseHeader;
  member: Member;
  members: Member[];
}

export interface Member {
  ID: string;
  /** Empty while the member has not started yet. */
  name: string;
  peerURLs: string[];
  clientURLs: string[];
  isLearner: boolean;
}

export interface MemberRemoveRequest {
  ID?: string | number;
}

export interface MemberListResponse {
  header: ResponseHeader;
  members: Member[];
}

export interface MemberUpdateRequest {
  ID?: string | number;
  peerURLs?: readonly string[];
}

export interface MemberListRequest {
  linearizable?: boolean;
}

export interface MemberPromoteRequest {
  ID?: string | number;
}

export interface AlarmRequest {
  action?: "GET" | "ACTIVATE" | "DEACTIVATE";
  memberID?: string | number;
  alarm?: "NONE" | "NOSPACE" | "CORRUPT";
}

export interface AlarmResponse {
  header: ResponseHeader;
  alarms: AlarmMember[];
}

export interface AlarmMember {
  memberID: string;
  alarm: "NONE" | "NOSPACE" | "CORRUPT";
}

export interface StatusRequest {
}

export interface StatusResponse {
  header: ResponseHeader;
  version: string;
  dbSize: string;
  /** Member id of the leader; "0" for none. */
  leader: string;
  raftIndex: string;
  raftTerm: string;
  raftAppliedIndex: string;
  errors: string[];
  dbSizeInUse: string;
  isLearner: boolean;
  storageVersion: string;
  dbSizeQuota: string;
}

export interface DefragmentRequest {
}

export interface DefragmentResponse {
  header: ResponseHeader;
}

export interface HashKVRequest {
  revision?: string | number;
}

export interface HashKVResponse {
  header: ResponseHeader;
  hash: number;
  compact_revision: string;
  hash_revision: string;
}

export interface SnapshotRequest {
}

export interface SnapshotResponse {
  header: ResponseHeader;
  remaining_bytes: string;
  blob: Buffer;
}

export interface MoveLeaderRequest {
  targetID?: string | number;
}

export interface MoveLeaderResponse {
  header: ResponseHeader;
}
