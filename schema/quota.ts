/** Nodes reject new data above this share of etcd's quota. The rest is reserved for updates and deletions. */
export const usableQuotaShare = 0.85;
