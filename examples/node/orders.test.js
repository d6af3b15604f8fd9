import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { Publisher, Rejected, consume, declare } from './orders.js'

/** Starts a temporary broker. HERALD is the path of the herald command. */
async function startBroker(t) {
  const herald = process.env.HERALD ?? '../../herald'
  const broker = spawn(herald, ['start', '--test'], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.after(() => broker.kill())
  const [line] = await once(createInterface(broker.stdout), 'line')
  const { tcp_address, http_address } = JSON.parse(line)
  return { tcp: [tcp_address], http: [http_address] }
}

test('orders are charged once or dead-lettered', async (t) => {
  const cluster = await startBroker(t)
  await declare(cluster)

  const publisher = new Publisher(cluster)
  for (const id of ['good', 'good', 'flaky', 'bad']) {
    await publisher.publish({ id, customer: 'José', cents: 100 }, 'shop')
  }
  publisher.close()

  const calls = []
  const stop = new AbortController()
  setTimeout(() => stop.abort(), 120_000).unref()
  await consume(cluster, stop.signal, (order, tenant) => {
    const isRetry = calls.includes(`${tenant}/${order.id}`)
    calls.push(`${tenant}/${order.id}`)
    if (order.id === 'bad') throw new Rejected('card expired')
    if (order.id === 'flaky' && !isRetry) throw new Error('the bank is down')
    if (order.id === 'flaky') stop.abort() // the retry is the last delivery
  })

  assert.deepEqual(calls.sort(), ['shop/bad', 'shop/flaky', 'shop/flaky', 'shop/good'])
  const dead = await fetch(`http://${cluster.http[0]}/channel/peek?topic=orders-node&channel=billing&state=dead`)
  const { messages } = await dead.json()
  assert.deepEqual(messages.map((each) => [each.key, each.reason]), [['José', 'card expired']])
})
