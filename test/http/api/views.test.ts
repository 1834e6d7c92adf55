/** The compiler refuses the shape of a view that disagrees with its type. The build fails if a marked line compiles. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { integer, nullable, oneOf, optional, text } from '../../../api/schema/shapes.ts';
import { view } from '../../../api/schema/views.ts';

type Light = { readonly kind: 'off' } | { readonly kind: 'on'; readonly watts: number | null };

const Views = suite('the shape of a view');

Views('must have the members of its type, which are optional unless all variants have them', () => {
  const light = view<Light>();
  const kind = oneOf('', ['off', 'on']);
  const watts = optional(nullable(integer('')));
  assert.equal(light('', { kind, watts }).schema.required, ['kind']);
  // @ts-expect-error A member is missing.
  light('', { kind });
  // @ts-expect-error The type has no such member.
  light('', { kind, watts, colour: optional(text('')) });
  // @ts-expect-error A word is missing.
  light('', { kind: oneOf('', ['off']), watts });
  // @ts-expect-error The member can be null.
  light('', { kind, watts: optional(integer('')) });
  // @ts-expect-error Only one variant has the member.
  light('', { kind, watts: nullable(integer('')) });
});

Views.run();
