/**
 * Describes a view: a response whose type is written by hand, usually because it is a union of many kinds. Pure.
 *
 * The compiler checks that the shape and the type have the same members, with the same types, and that the same ones are optional.
 * A union is described as one object, in which a member is optional unless all variants have it.
 */
import { object, type Shape, type Shapes, type TypeOf } from './shapes.ts';

type NamesOf<View> = View extends unknown ? keyof View : never;
type MemberOf<View, Name> = View extends unknown ? Exclude<View[Name & keyof View], undefined> : never;
type IsOptional<View, Name extends PropertyKey> = [View] extends [Record<Name, unknown>] ? false : true;

type Described<S> = [type: TypeOf<S>, isOptional: S extends { readonly isOptional: true } ? true : false];
type Defined<View, Name extends PropertyKey> = [type: MemberOf<View, Name>, isOptional: IsOptional<View, Name>];
type IfSame<A, B> = [A, B] extends [B, A] ? unknown : never;

/** A member that disagrees has the type `never`, so the compiler's error points at it. */
type Agreeing<View, M> = {
  readonly [Name in NamesOf<View> | keyof M]: Name extends NamesOf<View> & keyof M
    ? IfSame<Described<M[Name]>, Defined<View, Name>>
    : never;
};

export const view =
  <View>() =>
  <M extends Shapes>(description: string, members: M & NoInfer<Agreeing<View, M>>): Shape<View> => ({
    schema: object<M>(description, members).schema,
  });
