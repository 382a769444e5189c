// Plots of the last hour, by uPlot.

import { h } from './dom.js'

const data = new Map() // name -> what to plot
const plots = new Map() // name -> { plot, el, theme }

// chart makes a place for a plot. Series are { label, values, colour }, all over the same times.
// Format writes a value in the legend, and tick one on the axis.
export function chart(name, title, times, series, format, tick = format) {
  data.set(name, { times, series, format, tick })
  return h('figure', { 'data-key': name },
    h('figcaption', {}, title),
    h('div', { 'data-keep': name, role: 'img', 'aria-label': describe(title, series, format) }))
}

function describe(title, series, format) {
  const parts = series.map(s => {
    const there = s.values.filter(v => v != null)
    return there.length ? `${s.label}: now ${format(there.at(-1))}, peak ${format(Math.max(...there))}` : `${s.label}: no data`
  })
  return `${title} in the last hour. ${parts.join('. ')}`
}

// draw plots what is in the page, after it was put there.
export function draw(root) {
  for (const el of root.querySelectorAll('[data-keep]')) {
    const name = el.dataset.keep, { times, series, format, tick } = data.get(name)
    const columns = [times, ...series.map(s => s.values)]
    const theme = document.documentElement.dataset.theme, old = plots.get(name)
    if (old?.el === el && old.theme === theme && old.plot.series.length === columns.length) {
      old.plot.setData(columns)
      latest(old.plot)
      continue
    }
    old?.plot.destroy()
    el.replaceChildren()
    const plot = new uPlot(options(el, series, format, tick), columns, el)
    plots.set(name, { plot, el, theme })
    latest(plot)
    resize.observe(el)
  }
}

// latest shows the newest values below a plot, unless the user points at others.
function latest(plot) {
  if (plot.cursor.idx == null) plot.setLegend({ idx: plot.data[0].length - 1 })
}

const height = 134
const resize = new ResizeObserver(entries => {
  for (const { target, contentRect } of entries) {
    const found = plots.get(target.dataset.keep)
    if (found?.el === target) found.plot.setSize({ width: Math.floor(contentRect.width), height })
  }
})

const clock = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })

function options(el, series, format, tick) {
  const style = getComputedStyle(document.documentElement), colour = name => style.getPropertyValue(name).trim()
  const axis = { stroke: colour('--dim'), font: '11px system-ui', grid: { stroke: colour('--line'), width: 1 }, ticks: { show: false } }
  return {
    width: el.clientWidth || 300, height, padding: [8, 18, 0, 0], cursor: { y: false, points: { size: 6 } },
    // Ticks are whole minutes, like their labels, and two minutes always contain one.
    scales: { x: { range: (u, low, high) => [Math.min(low, high - 120), high] }, y: { range: (u, low, high) => [0, Math.max(1, high * 1.1)] } },
    axes: [
      { ...axis, size: 24, space: 60, incrs: [60, 120, 300, 600, 900, 1800, 3600], values: (u, at) => at.map(t => clock.format(t * 1000)) },
      { ...axis, size: 56, space: 32, values: (u, at) => at.map(v => tick(v)) },
    ],
    hooks: { setCursor: [latest] },
    series: [
      { label: 'Time', value: (u, t) => t == null ? '' : clock.format(t * 1000) },
      ...series.map(s => ({
        label: s.label, stroke: colour(s.colour), width: 1.5, points: { show: false },
        fill: s.fill && colour(s.colour) + '22', value: (u, v) => v == null ? '–' : format(v),
      })),
    ],
  }
}
