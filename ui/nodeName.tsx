/** A node's id. If its URL is known, it links to the same page of that node's dashboard, unless the user has only an application's login. */

import type { NodeId } from '../protocol/epoch.ts';
import { mount } from './access.ts';
import { route } from './address.ts';
import { state } from './live.ts';
import { words } from './preferences.ts';

export function NodeName({ node }: { readonly node: NodeId }) {
  const { node: self, nodeUrls } = state.hello.value ?? {};
  const url = nodeUrls?.[node];
  if (node === self || url === undefined || mount.value) return <>{node}</>;
  return (
    <a href={`${url}/dashboard#${route.value}`} aria-label={words.value.dashboardOf(node)}>
      {node}
    </a>
  );
}
