/** Ranges over ISO dates. The engines index a date as a number too, in a field of its own. */

/** A filter cannot name a field that starts with `$`. */
const dateFieldPrefix = "$date:";

const isoDate =
  /^(\d{4})-(\d\d)-(\d\d)(?:[Tt ]([01]\d|2[0-3]):([0-5]\d)(?::([0-5]\d|60)(?:[.,](\d{1,6})\d*)?)?(?: ?(?:[Zz]|UTC|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?))?)?$/;

export function toDateField(field: string): string {
  return dateFieldPrefix + field;
}

export function fromDateField(field: string): string {
  return isDateField(field) ? field.slice(dateFieldPrefix.length) : field;
}

/** Returns the field and the value under which an integer beyond 2^53 is indexed exactly. No date is indexed as a string. */
export function toIntegerTerm(field: string, value: bigint): [field: string, value: string] {
  return [toDateField(field), String(value)];
}

export function isDateField(field: string): boolean {
  return field.startsWith(dateFieldPrefix);
}

/**
 * Returns microseconds since the epoch, or undefined if the string is not a valid date. The default time is midnight, and the
 * default offset is UTC. The engines store the results, so a change affects only the documents that they index afterwards.
 */
export function parseDate(text: string): number | undefined {
  const match = isoDate.exec(text);
  if (match === null) return undefined;
  const [
    ,
    year,
    month,
    day,
    hour = 0,
    minute = 0,
    second = 0,
    fraction = "",
    sign,
    offsetHours = 0,
    offsetMinutes = 0,
  ] = match;
  const date = new Date(0);
  // `Date.UTC` would map the years 0 to 99 to the 20th century.
  date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  if (date.getUTCMonth() !== Number(month) - 1) return undefined;
  const offset = (sign === "-" ? -1 : 1) * (60 * Number(offsetHours) + Number(offsetMinutes));
  return (
    1_000 * date.setUTCHours(Number(hour), Number(minute) - offset, Number(second)) + Number(fraction.padEnd(6, "0"))
  );
}
