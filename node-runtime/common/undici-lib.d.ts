/** undici declares types only for its index. */
declare module "undici/lib/*" {
  const exported: unknown;
  export default exported;
}
