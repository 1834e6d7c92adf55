/** The binary search, compared with a linear one. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { partitionPoint } from '../../protocol/search.ts';

const Search = suite('partitionPoint');

Search('finds the end of every prefix of a list, from every start', () => {
  for (let length = 0; length <= 9; length++) {
    const list = Array.from({ length }, (_, position) => position);
    for (let prefix = 0; prefix <= length; prefix++) {
      const isBefore = (element: number): boolean => element < prefix;
      for (let from = 0; from <= length; from++)
        assert.is(partitionPoint(list, isBefore, from), Math.max(prefix, from));
    }
  }
});

Search.run();
