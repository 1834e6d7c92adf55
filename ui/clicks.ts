/** The first click of a double click may remove its row, and the second would then land on the next row's button. */
export const onFirstClick =
  (act: () => unknown) =>
  ({ detail }: MouseEvent): void => {
    if (detail <= 1) act();
  };
