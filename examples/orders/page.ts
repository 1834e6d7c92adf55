/** One order, live. Its id is in the address, so a reload or a second window shows the same order. */
import { connect } from 'distributed-log/client';
import { workflows } from 'distributed-log/xstate';
import { orderMachine } from './order.ts';

const $ = (selector: string) => document.querySelector(selector) as HTMLInputElement;
const report = (error?: Error) => ($('[role=alert]').textContent = error?.message ?? '');
addEventListener('error', ({ error }) => report(error));
addEventListener('unhandledrejection', ({ reason }) => report(reason));
const id = new URLSearchParams(location.search).get('order') ?? crypto.randomUUID().slice(0, 8);
history.replaceState(null, '', `?order=${encodeURIComponent(id)}`);

const orders = workflows(connect(await (await fetch('nodes.json')).json()), 'orders', orderMachine, { version: 'v1' });
await orders.start(id, { id }); // This changes nothing if the order exists.
const order = await orders.open(id);
function render({ value, context: { card, tries } } = order.state): void {
  $('[role=status]').textContent = `Order ${id}: ${value}${tries ? ` (card “${card}”, try ${tries} of 3)` : ''}`;
  $('fieldset').disabled = !order.state.can({ type: 'cancel' });
  report();
}
render();
order.subscribe(render, report);
$('#pay').onclick = () => order.send({ type: 'pay', card: $('input').value });
$('#cancel').onclick = () => order.send({ type: 'cancel' });
