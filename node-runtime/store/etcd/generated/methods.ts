// Generated from ../etcd.proto by `npm run generate`.
import { type Method, noBytes, Reader, type Writer } from "../../../grpc/wire.ts";
import type * as types from "./messages.ts";

function writeRangeRequest(writer: Writer, message: types.RangeRequest): void {
  if (message.key !== undefined) writer.bytes(10, message.key);
  if (message.range_end !== undefined) writer.bytes(18, message.range_end);
  if (message.limit !== undefined) writer.integer(24, message.limit);
  if (message.revision !== undefined) writer.integer(32, message.revision);
  if (message.sort_order !== undefined) writer.integer(40, {"NONE":0,"ASCEND":1,"DESCEND":2}[message.sort_order]);
  if (message.sort_target !== undefined) writer.integer(48, {"KEY":0,"VERSION":1,"CREATE":2,"MOD":3,"VALUE":4}[message.sort_target]);
  if (message.serializable !== undefined) writer.integer(56, Number(message.serializable));
  if (message.keys_only !== undefined) writer.integer(64, Number(message.keys_only));
  if (message.count_only !== undefined) writer.integer(72, Number(message.count_only));
}

function readRangeResponse(reader: Reader, end: number): types.RangeResponse {
  const message: types.RangeResponse = { header: noResponseHeader, kvs: [], more: false, count: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 18: message.kvs.push(readKeyValue(reader, reader.end())); break;
      case 24: message.more = reader.number() !== 0; break;
      case 32: message.count = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readResponseHeader(reader: Reader, end: number): types.ResponseHeader {
  const message: types.ResponseHeader = { cluster_id: "0", member_id: "0", revision: "0", raft_term: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.cluster_id = reader.decimal(false); break;
      case 16: message.member_id = reader.decimal(false); break;
      case 24: message.revision = reader.decimal(true); break;
      case 32: message.raft_term = reader.decimal(false); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readKeyValue(reader: Reader, end: number): types.KeyValue {
  const message: types.KeyValue = { key: noBytes, create_revision: "0", mod_revision: "0", version: "0", value: noBytes, lease: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.key = reader.bytes(); break;
      case 16: message.create_revision = reader.decimal(true); break;
      case 24: message.mod_revision = reader.decimal(true); break;
      case 32: message.version = reader.decimal(true); break;
      case 42: message.value = reader.bytes(); break;
      case 48: message.lease = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeTxnRequest(writer: Writer, message: types.TxnRequest): void {
  if (message.compare !== undefined) for (const item of message.compare) writer.message(10, item, writeCompare);
  if (message.success !== undefined) for (const item of message.success) writer.message(18, item, writeRequestOp);
  if (message.failure !== undefined) for (const item of message.failure) writer.message(26, item, writeRequestOp);
}

function writeCompare(writer: Writer, message: types.Compare): void {
  if (message.result !== undefined) writer.integer(8, {"EQUAL":0,"GREATER":1,"LESS":2,"NOT_EQUAL":3}[message.result]);
  if (message.target !== undefined) writer.integer(16, {"VERSION":0,"CREATE":1,"MOD":2,"VALUE":3,"LEASE":4}[message.target]);
  if (message.key !== undefined) writer.bytes(26, message.key);
  if (message.version !== undefined) writer.integer(32, message.version);
  if (message.create_revision !== undefined) writer.integer(40, message.create_revision);
  if (message.mod_revision !== undefined) writer.integer(48, message.mod_revision);
  if (message.value !== undefined) writer.bytes(58, message.value);
  if (message.lease !== undefined) writer.integer(64, message.lease);
}

function writeRequestOp(writer: Writer, message: types.RequestOp): void {
  if (message.request_range !== undefined) writer.message(10, message.request_range, writeRangeRequest);
  if (message.request_put !== undefined) writer.message(18, message.request_put, writePutRequest);
  if (message.request_delete_range !== undefined) writer.message(26, message.request_delete_range, writeDeleteRangeRequest);
  if (message.request_txn !== undefined) writer.message(34, message.request_txn, writeTxnRequest);
}

function writePutRequest(writer: Writer, message: types.PutRequest): void {
  if (message.key !== undefined) writer.bytes(10, message.key);
  if (message.value !== undefined) writer.bytes(18, message.value);
  if (message.lease !== undefined) writer.integer(24, message.lease);
  if (message.prev_kv !== undefined) writer.integer(32, Number(message.prev_kv));
}

function writeDeleteRangeRequest(writer: Writer, message: types.DeleteRangeRequest): void {
  if (message.key !== undefined) writer.bytes(10, message.key);
  if (message.range_end !== undefined) writer.bytes(18, message.range_end);
  if (message.prev_kv !== undefined) writer.integer(24, Number(message.prev_kv));
}

function readTxnResponse(reader: Reader, end: number): types.TxnResponse {
  const message: types.TxnResponse = { header: noResponseHeader, succeeded: false, responses: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.succeeded = reader.number() !== 0; break;
      case 26: message.responses.push(readResponseOp(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readResponseOp(reader: Reader, end: number): types.ResponseOp {
  const message: types.ResponseOp = {  };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.response_range = readRangeResponse(reader, reader.end()); break;
      case 18: message.response_put = readPutResponse(reader, reader.end()); break;
      case 26: message.response_delete_range = readDeleteRangeResponse(reader, reader.end()); break;
      case 34: message.response_txn = readTxnResponse(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readPutResponse(reader: Reader, end: number): types.PutResponse {
  const message: types.PutResponse = { header: noResponseHeader, prev_kv: null };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 18: message.prev_kv = readKeyValue(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readDeleteRangeResponse(reader: Reader, end: number): types.DeleteRangeResponse {
  const message: types.DeleteRangeResponse = { header: noResponseHeader, deleted: "0", prev_kvs: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.deleted = reader.decimal(true); break;
      case 26: message.prev_kvs.push(readKeyValue(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeCompactionRequest(writer: Writer, message: types.CompactionRequest): void {
  if (message.revision !== undefined) writer.integer(8, message.revision);
  if (message.physical !== undefined) writer.integer(16, Number(message.physical));
}

function readCompactionResponse(reader: Reader, end: number): types.CompactionResponse {
  const message: types.CompactionResponse = { header: noResponseHeader };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeWatchRequest(writer: Writer, message: types.WatchRequest): void {
  if (message.create_request !== undefined) writer.message(10, message.create_request, writeWatchCreateRequest);
  if (message.cancel_request !== undefined) writer.message(18, message.cancel_request, writeWatchCancelRequest);
  if (message.progress_request !== undefined) writer.message(26, message.progress_request, writeWatchProgressRequest);
}

function writeWatchCreateRequest(writer: Writer, message: types.WatchCreateRequest): void {
  if (message.key !== undefined) writer.bytes(10, message.key);
  if (message.range_end !== undefined) writer.bytes(18, message.range_end);
  if (message.start_revision !== undefined) writer.integer(24, message.start_revision);
  if (message.progress_notify !== undefined) writer.integer(32, Number(message.progress_notify));
  if (message.prev_kv !== undefined) writer.integer(48, Number(message.prev_kv));
  if (message.watch_id !== undefined) writer.integer(56, message.watch_id);
  if (message.fragment !== undefined) writer.integer(64, Number(message.fragment));
}

function writeWatchCancelRequest(writer: Writer, message: types.WatchCancelRequest): void {
  if (message.watch_id !== undefined) writer.integer(8, message.watch_id);
}

function writeWatchProgressRequest(): void {
}

function readWatchResponse(reader: Reader, end: number): types.WatchResponse {
  const message: types.WatchResponse = { header: noResponseHeader, watch_id: "0", created: false, canceled: false, compact_revision: "0", cancel_reason: "", fragment: false, events: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.watch_id = reader.decimal(true); break;
      case 24: message.created = reader.number() !== 0; break;
      case 32: message.canceled = reader.number() !== 0; break;
      case 40: message.compact_revision = reader.decimal(true); break;
      case 50: message.cancel_reason = reader.bytes().toString(); break;
      case 56: message.fragment = reader.number() !== 0; break;
      case 90: message.events.push(readEvent(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readEvent(reader: Reader, end: number): types.Event {
  const message: types.Event = { type: "PUT", kv: noKeyValue, prev_kv: null };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.type = ({"0":"PUT","1":"DELETE"} as const)[reader.number() as 0] ?? "PUT"; break;
      case 18: message.kv = readKeyValue(reader, reader.end()); break;
      case 26: message.prev_kv = readKeyValue(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeLeaseGrantRequest(writer: Writer, message: types.LeaseGrantRequest): void {
  if (message.TTL !== undefined) writer.integer(8, message.TTL);
  if (message.ID !== undefined) writer.integer(16, message.ID);
}

function readLeaseGrantResponse(reader: Reader, end: number): types.LeaseGrantResponse {
  const message: types.LeaseGrantResponse = { header: noResponseHeader, ID: "0", TTL: "0", error: "" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.ID = reader.decimal(true); break;
      case 24: message.TTL = reader.decimal(true); break;
      case 34: message.error = reader.bytes().toString(); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeLeaseRevokeRequest(writer: Writer, message: types.LeaseRevokeRequest): void {
  if (message.ID !== undefined) writer.integer(8, message.ID);
}

function readLeaseRevokeResponse(reader: Reader, end: number): types.LeaseRevokeResponse {
  const message: types.LeaseRevokeResponse = { header: noResponseHeader };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeLeaseKeepAliveRequest(writer: Writer, message: types.LeaseKeepAliveRequest): void {
  if (message.ID !== undefined) writer.integer(8, message.ID);
}

function readLeaseKeepAliveResponse(reader: Reader, end: number): types.LeaseKeepAliveResponse {
  const message: types.LeaseKeepAliveResponse = { header: noResponseHeader, ID: "0", TTL: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.ID = reader.decimal(true); break;
      case 24: message.TTL = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeMemberAddRequest(writer: Writer, message: types.MemberAddRequest): void {
  if (message.peerURLs !== undefined) for (const item of message.peerURLs) writer.bytes(10, item);
  if (message.isLearner !== undefined) writer.integer(16, Number(message.isLearner));
}

function readMemberAddResponse(reader: Reader, end: number): types.MemberAddResponse {
  const message: types.MemberAddResponse = { header: noResponseHeader, member: noMember, members: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 18: message.member = readMember(reader, reader.end()); break;
      case 26: message.members.push(readMember(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readMember(reader: Reader, end: number): types.Member {
  const message: types.Member = { ID: "0", name: "", peerURLs: [], clientURLs: [], isLearner: false };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.ID = reader.decimal(false); break;
      case 18: message.name = reader.bytes().toString(); break;
      case 26: message.peerURLs.push(reader.bytes().toString()); break;
      case 34: message.clientURLs.push(reader.bytes().toString()); break;
      case 40: message.isLearner = reader.number() !== 0; break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeMemberRemoveRequest(writer: Writer, message: types.MemberRemoveRequest): void {
  if (message.ID !== undefined) writer.integer(8, message.ID);
}

function readMemberListResponse(reader: Reader, end: number): types.MemberListResponse {
  const message: types.MemberListResponse = { header: noResponseHeader, members: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 18: message.members.push(readMember(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeMemberUpdateRequest(writer: Writer, message: types.MemberUpdateRequest): void {
  if (message.ID !== undefined) writer.integer(8, message.ID);
  if (message.peerURLs !== undefined) for (const item of message.peerURLs) writer.bytes(18, item);
}

function writeMemberListRequest(writer: Writer, message: types.MemberListRequest): void {
  if (message.linearizable !== undefined) writer.integer(8, Number(message.linearizable));
}

function writeMemberPromoteRequest(writer: Writer, message: types.MemberPromoteRequest): void {
  if (message.ID !== undefined) writer.integer(8, message.ID);
}

function writeAlarmRequest(writer: Writer, message: types.AlarmRequest): void {
  if (message.action !== undefined) writer.integer(8, {"GET":0,"ACTIVATE":1,"DEACTIVATE":2}[message.action]);
  if (message.memberID !== undefined) writer.integer(16, message.memberID);
  if (message.alarm !== undefined) writer.integer(24, {"NONE":0,"NOSPACE":1,"CORRUPT":2}[message.alarm]);
}

function readAlarmResponse(reader: Reader, end: number): types.AlarmResponse {
  const message: types.AlarmResponse = { header: noResponseHeader, alarms: [] };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 18: message.alarms.push(readAlarmMember(reader, reader.end())); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function readAlarmMember(reader: Reader, end: number): types.AlarmMember {
  const message: types.AlarmMember = { memberID: "0", alarm: "NONE" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 8: message.memberID = reader.decimal(false); break;
      case 16: message.alarm = ({"0":"NONE","1":"NOSPACE","2":"CORRUPT"} as const)[reader.number() as 0] ?? "NONE"; break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeStatusRequest(): void {
}

function readStatusResponse(reader: Reader, end: number): types.StatusResponse {
  const message: types.StatusResponse = { header: noResponseHeader, version: "", dbSize: "0", leader: "0", raftIndex: "0", raftTerm: "0", raftAppliedIndex: "0", errors: [], dbSizeInUse: "0", isLearner: false, storageVersion: "", dbSizeQuota: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 18: message.version = reader.bytes().toString(); break;
      case 24: message.dbSize = reader.decimal(true); break;
      case 32: message.leader = reader.decimal(false); break;
      case 40: message.raftIndex = reader.decimal(false); break;
      case 48: message.raftTerm = reader.decimal(false); break;
      case 56: message.raftAppliedIndex = reader.decimal(false); break;
      case 66: message.errors.push(reader.bytes().toString()); break;
      case 72: message.dbSizeInUse = reader.decimal(true); break;
      case 80: message.isLearner = reader.number() !== 0; break;
      case 90: message.storageVersion = reader.bytes().toString(); break;
      case 96: message.dbSizeQuota = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeDefragmentRequest(): void {
}

function readDefragmentResponse(reader: Reader, end: number): types.DefragmentResponse {
  const message: types.DefragmentResponse = { header: noResponseHeader };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeHashKVRequest(writer: Writer, message: types.HashKVRequest): void {
  if (message.revision !== undefined) writer.integer(8, message.revision);
}

function readHashKVResponse(reader: Reader, end: number): types.HashKVResponse {
  const message: types.HashKVResponse = { header: noResponseHeader, hash: 0, compact_revision: "0", hash_revision: "0" };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.hash = reader.number(); break;
      case 24: message.compact_revision = reader.decimal(true); break;
      case 32: message.hash_revision = reader.decimal(true); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeSnapshotRequest(): void {
}

function readSnapshotResponse(reader: Reader, end: number): types.SnapshotResponse {
  const message: types.SnapshotResponse = { header: noResponseHeader, remaining_bytes: "0", blob: noBytes };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      case 16: message.remaining_bytes = reader.decimal(false); break;
      case 26: message.blob = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

function writeMoveLeaderRequest(writer: Writer, message: types.MoveLeaderRequest): void {
  if (message.targetID !== undefined) writer.integer(8, message.targetID);
}

function readMoveLeaderResponse(reader: Reader, end: number): types.MoveLeaderResponse {
  const message: types.MoveLeaderResponse = { header: noResponseHeader };
  while (reader.position < end) {
    const tag = reader.number();
    switch (tag) {
      case 10: message.header = readResponseHeader(reader, reader.end()); break;
      default: reader.skip(tag);
    }
  }
  return message;
}

const noResponseHeader = readResponseHeader(new Reader(noBytes), 0);

const noKeyValue = readKeyValue(new Reader(noBytes), 0);

const noMember = readMember(new Reader(noBytes), 0);

export const range: Method<types.RangeRequest, types.RangeResponse> = {
  name: "etcd Range", path: "/etcdserverpb.KV/Range", write: writeRangeRequest, read: readRangeResponse,
};

export const txn: Method<types.TxnRequest, types.TxnResponse> = {
  name: "etcd Txn", path: "/etcdserverpb.KV/Txn", write: writeTxnRequest, read: readTxnResponse,
};

export const compact: Method<types.CompactionRequest, types.CompactionResponse> = {
  name: "etcd Compact", path: "/etcdserverpb.KV/Compact", write: writeCompactionRequest, read: readCompactionResponse,
};

export const watch: Method<types.WatchRequest, types.WatchResponse> = {
  name: "etcd Watch", path: "/etcdserverpb.Watch/Watch", write: writeWatchRequest, read: readWatchResponse,
};

export const leaseGrant: Method<types.LeaseGrantRequest, types.LeaseGrantResponse> = {
  name: "etcd LeaseGrant", path: "/etcdserverpb.Lease/LeaseGrant", write: writeLeaseGrantRequest, read: readLeaseGrantResponse,
};

export const leaseRevoke: Method<types.LeaseRevokeRequest, types.LeaseRevokeResponse> = {
  name: "etcd LeaseRevoke", path: "/etcdserverpb.Lease/LeaseRevoke", write: writeLeaseRevokeRequest, read: readLeaseRevokeResponse,
};

export const leaseKeepAlive: Method<types.LeaseKeepAliveRequest, types.LeaseKeepAliveResponse> = {
  name: "etcd LeaseKeepAlive", path: "/etcdserverpb.Lease/LeaseKeepAlive", write: writeLeaseKeepAliveRequest, read: readLeaseKeepAliveResponse,
};

export const memberAdd: Method<types.MemberAddRequest, types.MemberAddResponse> = {
  name: "etcd MemberAdd", path: "/etcdserverpb.Cluster/MemberAdd", write: writeMemberAddRequest, read: readMemberAddResponse,
};

export const memberRemove: Method<types.MemberRemoveRequest, types.MemberListResponse> = {
  name: "etcd MemberRemove", path: "/etcdserverpb.Cluster/MemberRemove", write: writeMemberRemoveRequest, read: readMemberListResponse,
};

export const memberUpdate: Method<types.MemberUpdateRequest, types.MemberListResponse> = {
  name: "etcd MemberUpdate", path: "/etcdserverpb.Cluster/MemberUpdate", write: writeMemberUpdateRequest, read: readMemberListResponse,
};

export const memberList: Method<types.MemberListRequest, types.MemberListResponse> = {
  name: "etcd MemberList", path: "/etcdserverpb.Cluster/MemberList", write: writeMemberListRequest, read: readMemberListResponse,
};

export const memberPromote: Method<types.MemberPromoteRequest, types.MemberListResponse> = {
  name: "etcd MemberPromote", path: "/etcdserverpb.Cluster/MemberPromote", write: writeMemberPromoteRequest, read: readMemberListResponse,
};

export const alarm: Method<types.AlarmRequest, types.AlarmResponse> = {
  name: "etcd Alarm", path: "/etcdserverpb.Maintenance/Alarm", write: writeAlarmRequest, read: readAlarmResponse,
};

export const status: Method<types.StatusRequest, types.StatusResponse> = {
  name: "etcd Status", path: "/etcdserverpb.Maintenance/Status", write: writeStatusRequest, read: readStatusResponse,
};

export const defragment: Method<types.DefragmentRequest, types.DefragmentResponse> = {
  name: "etcd Defragment", path: "/etcdserverpb.Maintenance/Defragment", write: writeDefragmentRequest, read: readDefragmentResponse,
};

export const hashKV: Method<types.HashKVRequest, types.HashKVResponse> = {
  name: "etcd HashKV", path: "/etcdserverpb.Maintenance/HashKV", write: writeHashKVRequest, read: readHashKVResponse,
};

export const snapshot: Method<types.SnapshotRequest, types.SnapshotResponse> = {
  name: "etcd Snapshot", path: "/etcdserverpb.Maintenance/Snapshot", write: writeSnapshotRequest, read: readSnapshotResponse,
};

export const moveLeader: Method<types.MoveLeaderRequest, types.MoveLeaderResponse> = {
  name: "etcd MoveLeader", path: "/etcdserverpb.Maintenance/MoveLeader", write: writeMoveLeaderRequest, read: readMoveLeaderResponse,
};
