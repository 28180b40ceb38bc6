import * as pulumi from "@pulumi/pulumi";

/** Replaces a value that is unknown in a preview with undefined. */
export function knownOrUndefined(value: pulumi.Output<string | undefined>): pulumi.Output<string | undefined> {
  const { isKnown } = value as pulumi.Output<string | undefined> & { isKnown: Promise<boolean> };
  return pulumi.output(isKnown.then((known) => (known ? value : undefined)));
}

/** Waits for a value. It must be known, because the promise would never settle otherwise. */
export function resolveOutput<Value>(value: pulumi.Output<Value>): Promise<Value> {
  return new Promise((resolve) => value.apply(resolve));
}
