const pageSize = 10_000;

/** Counts by paging through the IDs, so that a document that is replaced meanwhile counts once. */
export async function countListed(
  listPage: (after: string, limit: number) => Promise<readonly { id: string }[]>,
): Promise<number> {
  for (let count = 0, after = ""; ;) {
    const page = await listPage(after, pageSize);
    count += page.length;
    if (page.length < pageSize) return count;
    after = page.at(-1)?.id ?? "";
  }
}
