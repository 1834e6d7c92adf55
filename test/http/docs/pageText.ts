/** Reads text back out of the /docs page. */

export const unescaped = (text: string): string =>
  text.replace(/&(?:lt|gt|quot|#39|amp);/g, (sign) => {
    return { '&lt;': '<', '&gt;': '>', '&quot;': '"', '&#39;': "'", '&amp;': '&' }[sign] ?? sign;
  });
export const commandsOn = (page: string): readonly string[] =>
  [...page.matchAll(/<pre class="command"><code>([^<]*)<\/code><\/pre>/g)].map(([, text = '']) => unescaped(text));
